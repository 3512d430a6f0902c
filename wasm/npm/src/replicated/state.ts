// Feeds the log to the machine, and decides when a snapshot may replace the log. Unlike the core's
// replica, the state stays in memory while the group sleeps.
//
// A check is an entry at which every replica tries `save` and `restore`, and computes a digest. The
// state at a check becomes a snapshot once the peers agree with its digest. The log has moved on by
// then, so a snapshot of format 2 also holds the entries from the check onward.

import { Audit } from "./audit";
import type { Code } from "./code";
import { type Entry, readEntry } from "./entry";
import { GroupError } from "./errors";
import { isFormat1, Machine } from "./machine";
import { unpack } from "./parts";
import { NODES } from "./places";
import type { Store } from "./store";
import { type Slot, slotsOf } from "./wire";

/** A check is due after this many bytes of log, or the size of the state if that is larger. */
const CHECK_BYTES = 1 << 20;
/** A shorter log is not worth a snapshot. */
const SNAPSHOT_BYTES = 32 << 10;
/** When the log is this much larger than the state, one peer's agreement is enough. */
const OVERDUE_BYTES = 4 << 20;
/** When it is this much larger, commands are refused, so that a restart still fits in memory. */
const FULL_BYTES = 16 << 20;
/** The approximate memory overhead of one cached entry, in bytes. */
const ENTRY_OVERHEAD = 256;
/** Each version is checked after 1, 2, 4, … commands, up to this number. */
const EARLY_COMMANDS = 16;
/** A pause leads to a check unless the state is this many times larger than the new entries. */
const PAUSE_RATIO = 64;

type Chosen = Slot & { bytes: Uint8Array };

function sizeOf(records: Uint8Array[]): number {
  return records.reduce((size, record) => size + record.length + ENTRY_OVERHEAD, 0);
}

export class State {
  readonly machine: Machine;
  readonly audit: Audit;
  /** The last slot that was passed to `execute`, and the last one that the machine has applied. */
  seen = 0;
  applied = 0;
  /** Why the class cannot continue. The replica still votes and keeps its log. */
  halted: GroupError | undefined;
  unsavable: GroupError | undefined;
  /** The latest check, and the size of the commands after it. */
  checked = { slot: 0, version: 0, commands: 0 };
  uncheckedBytes = 0;
  /** The last slot that was executed from storage. */
  private replayed = 0;
  private logBytes = 0;
  private snapshot = { bytes: 0, failures: 0 };
  private candidate: { slot: number; failures: number; parts: Uint8Array[] } | undefined;

  constructor(
    private store: Store,
    readonly code: Code,
  ) {
    this.machine = new Machine(code);
    this.audit = new Audit(store, code, this.machine);
    const saved = store.snapshot();
    if (saved) this.load(saved.slot, saved.bytes);
  }

  get full(): boolean {
    return this.logBytes > this.snapshot.bytes + FULL_BYTES;
  }

  /** Whether a peer's snapshot may overwrite this state. Package 0.3 has not `tested` its own. */
  acceptsSnapshot(tested: boolean): boolean {
    if (this.unsavable && !tested) return false;
    return !this.machine.version || !this.audit.problems.length;
  }

  get runsTimers(): boolean {
    return !this.halted && !this.full;
  }

  /** Whether the class saves the state in the form of the version in effect, as its peers do. */
  get comparable(): boolean {
    return !this.halted && this.machine.savesAs === this.machine.version;
  }

  get problems(): string[] {
    const errors = [this.halted, this.unsavable].flatMap((error) => error?.message ?? []);
    return [...errors, ...this.audit.problems];
  }

  /** Replaces the state with a snapshot. */
  load(slot: number, snapshot: Uint8Array): void {
    const [, saved, ...records] = unpack(snapshot);
    if (!isFormat1(saved!)) this.store.upgrade();
    this.halted = this.unsavable = this.candidate = undefined;
    this.seen = this.logBytes = this.uncheckedBytes = 0;
    this.attempt(() => this.machine.restore(saved!));
    const { version, commands, failures } = this.machine.ledger;
    this.checked = { slot: 0, version, commands };
    this.snapshot = { bytes: saved!.length, failures };
    this.execute(
      records.map((bytes) => ({ ...slotsOf(bytes)[0]!, bytes: bytes.slice() })),
      true,
    );
    this.seen = slot;
    if (!this.halted) this.applied = slot;
  }

  execute(chosen: Chosen[], replaying: boolean): void {
    const fresh = chosen.filter(({ slot }) => slot > this.seen);
    const entries = fresh.map(
      ({ command }) => command && this.attempt(() => readEntry(command.data)),
    );
    const checks = this.findChecks(fresh, entries);
    for (const [i, { slot, bytes }] of fresh.entries()) {
      const entry = entries[i];
      this.seen = slot;
      this.logBytes += sizeOf([bytes]);
      if (entry?.version) this.store.upgrade();
      if (entry && entry.checkAfter === undefined) this.apply(entry, bytes);
      if (this.halted) continue;
      this.audit.verifyFailures(slot);
      if (replaying) this.replayed = slot;
      // A check costs as much as the state is large, so skip those that a later one supersedes.
      if (slot === checks.at(-1) || slot === this.audit.storedSlot) this.check(slot, replaying);
      if (entry) this.candidate?.parts.push(bytes);
      this.applied = slot;
    }
    if (fresh.length && !this.halted) this.audit.recordFailures(this.applied);
  }

  /** Reports whether a check is due. `paused` means that no command has arrived for a while. */
  wantsCheck(paused: boolean): boolean {
    const { uncheckedBytes, checked, snapshot } = this;
    const { version, commands } = this.machine.ledger;
    if (!uncheckedBytes || !this.comparable) return false;
    if (uncheckedBytes > Math.max(CHECK_BYTES, snapshot.bytes)) return true;
    if (version !== checked.version) return true;
    if (checked.commands < EARLY_COMMANDS && commands >= Math.max(1, 2 * checked.commands))
      return true;
    const affordable = version > 0 && uncheckedBytes * PAUSE_RATIO > snapshot.bytes;
    // A deploy may have caused the restart, so compare while the peers still run the old code.
    if (affordable && this.replayed > Math.max(checked.slot, this.audit.storedSlot)) return true;
    if (!paused) return false;
    return this.worthSaving || this.unsavable !== undefined || affordable;
  }

  /**
   * Returns the parts of a snapshot up to `applied`, if one should now replace the log. `comparing`
   * lists the peers that are expected to send digests.
   */
  takeSnapshot(comparing: number[]): Uint8Array[] | undefined {
    const { candidate, audit } = this;
    if (!candidate || this.halted || this.unsavable || audit.holds) return undefined;
    const agrees = (node: number) => audit.compared(node, candidate.slot);
    const agreed = NODES.some(agrees) && (this.overdue || comparing.every(agrees));
    if (this.machine.version && !agreed) return undefined;
    this.candidate = undefined;
    // Format 1 has no place for later entries, so the state is saved again.
    const parts = this.machine.version
      ? candidate.parts
      : this.trySave(() => [this.machine.save()]);
    if (!parts) return undefined;
    this.snapshot = { bytes: parts[0]!.length, failures: candidate.failures };
    this.logBytes = sizeOf(parts.slice(1));
    return parts;
  }

  private get overdue(): boolean {
    return this.logBytes > this.snapshot.bytes + OVERDUE_BYTES;
  }

  private get worthSaving(): boolean {
    // A command may have failed only because this class does not know it yet. Take it out of the
    // log, where a later version would find it and execute it.
    if (!this.code.listsCommands && this.machine.ledger.failures > this.snapshot.failures)
      return true;
    return this.logBytes > Math.max(SNAPSHOT_BYTES, this.snapshot.bytes);
  }

  /** Returns the slots of the checks. If several replicas asked at once, only the first counts. */
  private findChecks(chosen: Chosen[], entries: (Entry | undefined)[]): number[] {
    const slots: number[] = [];
    for (const [i, { slot }] of chosen.entries())
      if ((entries[i]?.checkAfter ?? -1) >= (slots.at(-1) ?? this.checked.slot)) slots.push(slot);
    return slots;
  }

  private apply(entry: Entry, bytes: Uint8Array): void {
    if (this.halted) return;
    // A snapshot must name the version of its entries, and the new version may save differently.
    if (entry.version > this.machine.version) this.candidate = this.unsavable = undefined;
    this.attempt(() => this.machine.apply(entry));
    this.uncheckedBytes += sizeOf([bytes]);
  }

  private check(slot: number, replaying: boolean): void {
    const { machine, worthSaving } = this;
    const { version, commands, failures } = machine.ledger;
    this.checked = { slot, version, commands };
    this.uncheckedBytes = 0;
    const examine = () => {
      // A large state passed this test before the restart, and callers are waiting.
      if (replaying && !worthSaving && this.snapshot.bytes > SNAPSHOT_BYTES)
        return machine.digest();
      const parts = [machine.save()];
      // Keep an earlier candidate, or a peer that always lags would never agree with the latest.
      if (worthSaving && (!this.candidate || this.overdue))
        this.candidate = { slot, failures, parts };
      return machine.digest();
    };
    const digest = this.comparable ? this.trySave(examine) : undefined;
    this.audit.record({ slot, version, classVersion: this.code.version, failures, digest });
  }

  private trySave<T>(work: () => T): T | undefined {
    this.unsavable = undefined;
    return this.attempt(work, "unsavable");
  }

  /** Runs `work`. If the user's class is at fault, it records the error in `field`. */
  private attempt<T>(work: () => T, field: "halted" | "unsavable" = "halted"): T | undefined {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof GroupError)) throw error;
      this[field] = error;
      this.code.warn(error.message);
      return undefined;
    }
  }
}
