// Keeps a group from hiding the data of its plain object, or that of another group for that object.
//
// A group consists of new objects, so it starts empty. Before its first call, it makes sure that the
// plain object is empty too, and records itself there as the owner. A caller that later passes the
// object's ID instead of its name then gets an error, and not a second group.
//
// The class may be unwrapped and wrapped again, even as the same Worker version, and no code of this
// package runs in between. So each instance of a replica asks before its first call whether the plain
// object has changed.

import { ATTEMPT_MS, withTimeout } from "../group/common/address";
import { GroupError, Retry } from "../group/common/errors";
import {
  type Contents,
  changedError,
  isEmpty,
  PlainObject,
  type Step,
  StillUnwrapped,
} from "../group/common/plain";
import type * as hooks from "../group/machine/effects";
import type { Home, Member } from "../group/replica/member";
import type { Saved } from "./format";
import type { Returned } from "./survey";

const IMPORT = "call importPlainObject() on the group";
const IGNORE = "call import(toBackup([])) on the group";
/** Only a group's first call depends on the plain object. Anything else goes on after this long. */
const PATIENCE_MS = ATTEMPT_MS / 2;
const RETRY_MS = 60_000;

/** The answers of the group's plain objects. */
interface Findings {
  /** All of them have recorded this group, which package 0.14 does not do. */
  isRecorded: boolean;
  hasChanged: boolean;
}

async function start({ address }: Home): Promise<Findings> {
  let isRecorded = true;
  for (const object of PlainObject.allOf(address)) {
    const contents = await withTimeout(ATTEMPT_MS, object.describe("start")).catch((error) => {
      throw error instanceof Retry ? error : new Retry(`the plain object is silent: ${error}`);
    });
    object.checkOwner(contents);
    requireEmpty(address.name, contents);
    isRecorded &&= contents.owner !== undefined;
  }
  return { isRecorded, hasChanged: false };
}

/** The code is not "setup", so that a Worker which imports on demand does not undo the move. */
function refuseIfMovedOut(name: string, { isMovedOut }: Contents): void {
  if (!isMovedOut) return;
  throw new GroupError(
    "refused",
    `the group ${name} has moved out; deploy the unwrapped class, or ${IMPORT} to move it in again`,
  );
}

function requireEmpty(name: string, contents: Contents): void {
  refuseIfMovedOut(name, contents);
  if (isEmpty(contents)) return;
  const steps = contents.hasTables
    ? `${IMPORT} to move its SQL tables and keys in, or ${IGNORE} to start without them`
    : `${IMPORT} to move that data in, or ${IGNORE} to start without it`;
  throw new GroupError(
    "setup",
    `the plain object ${name} has data that its group lacks; ${steps}; ` +
      "if you have moved that data out, deploy the unwrapped class instead",
  );
}

function notImportedError(name: string): GroupError {
  return new GroupError(
    "refused",
    `the plain object ${name} has data that its group lacks; ` +
      "import it first, or call erasePlainObject({ force: true }) to delete it all the same; " +
      "if you have moved that data out, it is the only copy",
  );
}

async function tell({ address }: Home, op: Step): Promise<Findings> {
  const objects = PlainObject.allOf(address);
  const answers = await Promise.all(objects.map((object) => object.describe(op)));
  return {
    isRecorded: answers.every(({ owner }, i) => owner === objects[i]!.owner),
    hasChanged: answers.some(({ hasChanged }) => hasChanged),
  };
}

function ifAnswered<T>(request: Promise<T>): Promise<T | undefined> {
  return withTimeout(PATIENCE_MS, request).catch(() => undefined);
}

/** Lets the replicas connect and elect a leader during `work`, as they would for a waiting call. */
function wakeGroupDuring({ requests }: Member, work: Promise<unknown>): void {
  let hasEnded = false;
  const end = () => {
    hasEnded = true;
  };
  work.then(end, end);
  // The call itself reports a replica that has stopped.
  requests
    .until(
      () => hasEnded,
      () => undefined,
    )
    .catch(() => undefined);
}

export class Succession implements hooks.Succession {
  /** The requests to the plain object that are in flight, which calls share. */
  private starting: Promise<void> | undefined;
  private comparing: Promise<void> | undefined;
  /** Until then, calls need not ask the plain object. */
  private trustedUntil = 0;
  private hasChanged = false;
  private ownerCheckedUntil = 0;

  async admitCall(member: Member, home: Home): Promise<void> {
    if (Date.now() < this.trustedUntil) return;
    if (member.state.machine.ledger.used) return this.checkUnchanged(member, home);
    return this.admitFirstCall(member, home);
  }

  async checkOwner({ address }: Home): Promise<void> {
    // Each piece of an import comes here, and must not wait for a silent object again.
    if (Date.now() < this.ownerCheckedUntil) return;
    for (const object of PlainObject.allOf(address)) {
      const contents = await ifAnswered(object.describe("contents"));
      if (!contents) continue;
      object.checkOwner(contents);
      refuseIfMovedOut(address.name, contents);
    }
    this.ownerCheckedUntil = Date.now() + ATTEMPT_MS;
  }

  async examine(member: Member, home: Home): Promise<void> {
    if (member.state.machine.ledger.used) return this.checkUnchanged(member, home);
    for (const object of PlainObject.allOf(home.address)) {
      const contents = await ifAnswered(object.describe("contents"));
      if (!contents) continue;
      object.checkOwner(contents);
      requireEmpty(home.address.name, contents);
    }
  }

  noteImport(member: Member, home: Home): Promise<unknown> {
    return ifAnswered(tell(home, "imported").then((found) => this.note(found, member, home)));
  }

  async erasePlainObject(member: Member, home: Home, isForced: boolean): Promise<void> {
    const { address } = home;
    const { isOwnerRecorded, machine } = member.state;
    for (const object of PlainObject.allOf(address)) {
      const contents = await object.describe("contents");
      // A group that has lost its record to a later one may take the object back.
      if (!isOwnerRecorded) object.checkOwner(contents);
      const awaitsImport = !machine.ledger.used && !isEmpty(contents);
      if (awaitsImport && !isForced) throw notImportedError(address.name);
    }

    if (machine.ledger.used && !isForced) {
      await this.compare(member, home);
      if (this.hasChanged) throw changedError(address.name);
    }
    this.note(await tell(home, "erase"), member, home);
  }

  async prepareMoveOut(member: Member, home: Home): Promise<void> {
    if (!member.state.machine.ledger.used) return;
    await this.compare(member, home);
    if (this.hasChanged) throw changedError(home.address.name);
  }

  async moveOut({ address }: Home, cluster: string, saved: unknown): Promise<void> {
    const objects = PlainObject.allOf(address);
    const answers = await Promise.all(objects.map((object) => object.describe("contents")));
    // A name that is an ID has two objects, and the data goes back to the one that it came from.
    const source = objects.find((_, i) => answers[i]!.wasSource);

    const { keys, values, pages, alarm } = saved as Saved;
    const state: Returned = { cluster, keys, values, pages, alarm };
    await (source ?? objects[0]!).ask("receive", state);
  }

  release(home: Home): Promise<unknown> {
    return ifAnswered(tell(home, "release"));
  }

  private async admitFirstCall(member: Member, home: Home): Promise<void> {
    const { state, status, requests } = member;
    // This replica has most likely only missed the group's first call.
    if (!status.votes || state.isOwnerRecorded) await requests.catchUp(0);
    if (state.machine.ledger.used) return this.checkUnchanged(member, home);

    try {
      this.starting ??= start(home)
        .then((found) => this.note(found, member, home))
        .finally(() => {
          this.starting = undefined;
        });
      await this.starting;
    } catch (error) {
      // This replica may only be behind.
      await requests.catchUp(0);
      if (!state.machine.ledger.used) throw error;
      await this.checkUnchanged(member, home);
    }
  }

  private async checkUnchanged(member: Member, home: Home): Promise<void> {
    if (Date.now() < this.trustedUntil) return;
    if (!this.comparing) {
      this.comparing = this.compareIfAnswered(member, home).finally(() => {
        this.comparing = undefined;
      });
      wakeGroupDuring(member, this.comparing);
    }
    await this.comparing;
    if (!this.hasChanged) return;

    // The user cannot examine or keep a group that has lost its majority, so that is reported first.
    await member.requests.catchUp(0);
    throw changedError(home.address.name);
  }

  /** Any two replicas must be enough for a call, so a silent object counts as unchanged for now. */
  private async compareIfAnswered(member: Member, home: Home): Promise<void> {
    try {
      await withTimeout(PATIENCE_MS, this.compare(member, home));
    } catch (error) {
      if (error instanceof StillUnwrapped) throw error;
      if (!this.hasChanged) this.trustedUntil = Date.now() + RETRY_MS;
    }
  }

  /** A group of package 0.14 has no record yet, and neither has one whose import the object missed. */
  private async compare(member: Member, home: Home): Promise<void> {
    const { state, requests, peers } = member;
    // A peer may know of a record, which the unwrapped class must then have deleted.
    const isKnown = () => state.isOwnerRecorded || peers.doneWaiting;
    await requests.until(isKnown, () => undefined);
    this.note(await tell(home, state.isOwnerRecorded ? "compare" : "claim"), member, home);
  }

  private note({ isRecorded, hasChanged }: Findings, { state }: Member, home: Home): void {
    this.hasChanged = hasChanged;
    if (isRecorded && home.isInService) state.noteOwnerRecorded();
    // An object with package 0.14 cannot record the group, so it is asked again.
    const trustMs = isRecorded ? Number.POSITIVE_INFINITY : RETRY_MS;
    this.trustedUntil = hasChanged ? 0 : Date.now() + trustMs;
  }
}
