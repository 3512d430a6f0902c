// The life cycle of the replica in one object. An object is in one of these conditions, and each
// change between them is one transaction:
//
//   empty      has only a disk ID, and joins or creates its group at the first request
//   member     has the founders and a log; it is awake or asleep
//   frozen     has stopped for a recovery or a move out, and keeps its data until that has ended
//   retired    points to the object to which its replica has moved
//   destroyed  has deleted its data, and keeps the other two from creating the group again

import { reason } from "../../error";
import { loadPool } from "../../pool";
import { Address } from "../common/address";
import { GroupError, Retry } from "../common/errors";
import { objectName, type Paths, Places, parsePaths } from "../common/places";
import { findNamespace, type ObjectState } from "../common/runtime";
import type { Code } from "../machine/code";
import { Store } from "../machine/store";
import { Alarm, NEVER } from "./alarm";
import { findGroup } from "./bootstrap";
import { Pause } from "./handover";
import { type Home, Member } from "./member";
import { installSeed } from "./seed";
import { STANDBY_NODE, Standby } from "./standby";
import { State } from "./state";

/**
 * The property of a storage that holds the one Site that may write to it. When a file is saved,
 * Vite makes a new instance inside the running object, and may also load this module again.
 */
const OWNER = Symbol.for("synod.site");

export class Site implements Home {
  readonly node: number;
  readonly address: Address;
  readonly store: Store;
  readonly places: Places;
  readonly pause = new Pause();
  /** The storage has been deleted, but the user's instance still holds the old state. */
  erased = false;
  /** The running replica, unless it is asleep. */
  awake: Member | undefined;
  private alarm: Alarm;
  private standby: Standby | undefined;
  /** The alarm that the unwrapped class has set in this object, until the replica replaces it. */
  private plainAlarm: number | null = null;
  /** The number of moves that brought the replica to this object. */
  private moves: number;
  private hints: string[] | undefined;
  private state: State | undefined;
  private joining: Promise<void> | undefined;

  /** `query` comes from a request, which is how an object learns its address. */
  constructor(
    readonly ctx: ObjectState,
    env: object,
    readonly code: Code,
    query: URLSearchParams,
  ) {
    this.node = Number(query.get("to"));
    const group = query.get("group") ?? "";
    const path = parsePaths(query.get("paths"))[this.node] ?? [];
    const namespace = findNamespace(objectName(group, this.node, path), ctx, env);
    if (!namespace)
      throw new GroupError(
        "setup",
        "call this object through group(), and bind its class in its own Worker",
      );
    this.moves = path.length;
    this.store = new Store(ctx.storage.sql);
    this.hints = this.store.get("locations");
    this.places = new Places(this.store.get("paths"), (node) => this.onMove(node));
    this.address = new Address(namespace, group, query.getAll("location"), this.places);
    this.alarm = new Alarm(ctx.storage, this.store, String(query));
    // Only a class from `replicate` can be unwrapped.
    if (code.effects && this.node === STANDBY_NODE)
      this.standby = new Standby(this.alarm.timer !== NEVER);
    (Reflect.get(ctx.storage, OWNER) as Site | undefined)?.awake?.stop();
    Reflect.set(ctx.storage, OWNER, this);
  }

  /** Whether another instance has taken over the storage. */
  get superseded(): boolean {
    return (Reflect.get(this.ctx.storage, OWNER) ?? this) !== this;
  }

  private get retired(): boolean {
    return this.places.paths[this.node]!.length > this.moves;
  }

  /** The last slot that the replica knows to be chosen. */
  get chosen(): number {
    const { state, store } = this;
    return Math.max(state?.seen ?? 0, store.get("chosen") ?? 0, store.get("snapshot")?.slot ?? 0);
  }

  get locations(): string[] {
    return this.places.paths.map((path, node) => path.at(-1) ?? this.hints?.[node] ?? "");
  }

  /** Remembers the first location hints, because the caller of `export` may have none. */
  noteHints(hints: string[]): void {
    if (hints.length && !this.erased) this.hints ??= this.store.set("locations", hints);
  }

  get isInService(): boolean {
    return !this.whyOutOfService();
  }

  /** Throws unless the object is empty or a member. */
  checkInService(): void {
    const error = this.whyOutOfService();
    if (error) throw error;
  }

  private whyOutOfService(): Error | undefined {
    if (this.superseded) return new Retry("the class was reloaded");
    if (this.erased || this.store.get("destroyed"))
      return new GroupError(
        "destroyed",
        "the group is being destroyed or moved out; if that call of destroy() or moveOut() was interrupted, repeat it",
      );
    if (this.retired) return new Retry("the replica has moved");
    if (this.store.get("frozen"))
      return new Retry(
        "the replica has stopped for recover, import or moveOut; repeat that call with the same arguments",
      );
    return undefined;
  }

  /** Returns the running replica. An empty object looks for its peers at `hint`. */
  async wake(hint: Paths): Promise<Member> {
    if (this.awake) return this.awake;
    this.checkInService();
    this.joining ??= this.join(hint).finally(() => {
      this.joining = undefined;
    });
    await this.joining;
    this.checkInService();
    this.state ??= new State(this.node, this.store, this.code);
    // A halted replica takes no snapshots, so it stops voting before its log outgrows the memory.
    if (this.state.halted && this.state.logFullError) throw this.state.halted;
    try {
      this.awake ??= new Member(this, this.state);
    } catch (error) {
      throw new Retry(`cannot start the replica: ${reason(error)}`);
    }
    return this.awake;
  }

  /** Gives up the storage, so that the next request loads it into a new instance of the class. */
  reload(): void {
    if (this.superseded) return;
    this.awake?.stop();
    Reflect.set(this.ctx.storage, OWNER, {});
  }

  get alarmAt(): number | undefined {
    const { timer } = this.alarm;
    return this.code.effects && timer !== NEVER ? timer : undefined;
  }

  afterTurn(): void {
    const { machine, halted, logFullError } = this.state!;
    const { standby, awake, wakeAt } = this;
    this.setAlarm(standby && awake ? standby.whileAwake(wakeAt, awake.peers) : wakeAt);
    this.places.learn(machine.ledger.paths);
    if (halted && logFullError) this.stop();
  }

  beforeSleep(): void {
    if (this.standby) this.setAlarm(this.standby.beforeSleep(this.wakeAt));
  }

  async onAlarm(): Promise<void> {
    this.alarm.set();
    try {
      await (await this.wake(this.places.paths)).requests.catchUp(Date.now());
    } catch (error) {
      // The alarm is set for another attempt.
      if (!(error instanceof Retry || error instanceof GroupError)) throw error;
    }
  }

  /**
   * `disk` is the ID that the caller saw. It keeps a delayed request from harming a later group.
   */
  freeze(disk: string, newDisk: string): void {
    this.checkUnchanged(disk === this.store.disk && !this.store.get("destroyed"));
    this.stop();
    this.store.upgrade();
    this.store.set("frozen", newDisk);
    this.store.set("chosen", this.chosen);
  }

  checkFrozen(founders: string[]): void {
    this.checkUnchanged(this.store.get("frozen") === founders[this.node]);
  }

  /** Unlike `checkFrozen`, this allows for a concurrent call that has frozen the replica again. */
  checkStopped(disk: string): void {
    this.checkUnchanged(disk === this.store.disk && this.store.get("frozen") !== undefined);
  }

  refound(founders: string[], seed: Uint8Array, replaced: string[]): void {
    if (this.store.disk === founders[this.node]) return; // the request is a retry
    this.checkFrozen(founders);
    installSeed(this.store, this.node, founders, seed);
    this.store.set("replaced", replaced);
    this.state = undefined;
  }

  /** Deletes the data of a replica that has moved away. */
  vacate(disk: string, paths: Paths): void {
    if (disk !== this.store.disk) return;
    this.places.learn(paths);
    if (this.retired) this.store.reset(crypto.randomUUID());
  }

  destroy(disk: string, paths: Paths): void {
    if (this.store.get("destroyed")) return;
    this.checkUnchanged(disk === this.store.disk);
    this.stop();
    this.places.learn(paths); // so that a second call finds all objects, if this one is interrupted
    this.store.reset(crypto.randomUUID());
    this.store.upgrade();
    this.store.set("destroyed", true);
  }

  async erase(): Promise<void> {
    if (this.erased || !this.store.get("destroyed")) return;
    this.erased = true;
    // The replica of "a" lives in the object "a/0", which an unwrapped class may have used too.
    if (await this.code.effects?.plain.hasData()) this.store.clear();
    else await this.ctx.storage.deleteAll();
  }

  /** The time of the next timer or cleanup. */
  private get wakeAt(): number {
    const { machine, cleanup, runsTimers } = this.state!;
    return Math.min(runsTimers ? machine.nextTimer : NEVER, cleanup.wakeAt);
  }

  private setAlarm(time: number): void {
    if (time !== NEVER && this.plainAlarm !== null) {
      this.store.set("missedAlarm", this.plainAlarm);
      this.plainAlarm = null;
    }

    const { audit, seen } = this.state!;
    // After a restart, the replica may not know yet that the entry which set its alarm is chosen.
    const mayBeBehind = seen < (audit.held ?? 0);
    this.alarm.follow(mayBeBehind ? Math.min(time, this.alarm.timer) : time);
  }

  private async join(hint: Paths): Promise<void> {
    await loadPool();
    const { effects } = this.code;
    // A rollback may have changed that alarm since the last time that the replica woke.
    if (effects && this.store.get("alarm") === undefined)
      this.plainAlarm = await effects.plain.findAlarm();
    if (this.store.get("founders")) return;
    const address = this.address.with(new Places(hint));
    const { founders, paths, usesSeeds } = await findGroup(address, this.node);
    // A recovery or a destruction may have begun, or even finished, in the meantime.
    this.checkInService();
    if (!this.store.get("founders")) this.store.set("founders", founders);
    if (usesSeeds) this.store.set("usesSeeds", true);
    this.places.learn(paths);
  }

  private onMove(node: number): void {
    if (this.erased || this.superseded) return;
    this.store.upgrade();
    this.store.set("paths", this.places.paths);
    this.code.effects?.dismissListeners();
    if (this.retired) this.stop();
    else this.awake?.links.reset(node);
  }

  private stop(): void {
    this.awake?.stop();
    this.code.effects?.dismissListeners();
    this.alarm.follow(NEVER);
  }

  private checkUnchanged(unchanged: boolean): void {
    if (!unchanged)
      throw new GroupError(
        "refused",
        `another operation has changed replica ${this.node}; repeat this one when that has ended`,
      );
  }
}
