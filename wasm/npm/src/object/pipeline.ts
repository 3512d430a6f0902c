// The effects that a leader has made, and that are not chosen yet. Each builds on the one before.
//
// A method may leave a promise callback behind that uses the storage, and whose write would be lost.
// So calls run in batches, and a batch is proposed only in the next turn, after those callbacks. If
// one has used the storage, the batch is dropped, and its calls run again, one in each turn. A call
// that then does the same fails.

import type * as api from "@synodlab/synod";
import { randomId } from "../replicated/address";
import { digest } from "../replicated/digest";
import type { Outlet } from "../replicated/effects";
import { type Entry, readEntry, writeEntry } from "../replicated/entry";
import { toBytes } from "../replicated/parts";
import type { State } from "../replicated/state";
import { detachAnswer } from "./answers";
import { type Effect, FORMAT_VERSION, toCommands } from "./format";
import { type Program, Runner } from "./runner";
import type { Table } from "./table";

export type Call = [method: string, args: unknown[]];

/** Limits the memory of the effects that wait for a slot. */
const BATCH_ENTRIES = 256;

/** A call that waits at replica `from`, or a tick for the alarm. */
export interface Request {
  from: number;
  entry: Entry;
  /** The entry as it arrived, because a method may change its arguments. */
  bytes: Uint8Array;
  /** It was in a batch that was dropped, and so runs alone. */
  isSuspect?: boolean;
  /** The error with which it must fail. */
  fault?: unknown;
}

/** The last entry of an effect refers to it. */
type Outgoing = [api.Command, Pending | undefined];

interface Pending {
  effect: Effect;
  key: string | undefined;
  /** The slot of the effect's last entry. It is infinite until that has been proposed. */
  slot: number;
}

export class Pipeline {
  private runner: Runner;
  /** The effects by the IDs of their calls, in order, and the idempotency keys among them. */
  private pending = new Map<string, Pending>();
  private keys = new Set<string | undefined>();
  /** The entries that wait for a free slot. */
  private outbox: Outgoing[] = [];
  /** The requests that ran in the last turn, and their entries. */
  private batch: Request[] = [];
  private held: Outgoing[] = [];
  private suspects: Request[] = [];

  constructor(
    private program: Program,
    private table: Table,
    private state: State,
    private outlet: Outlet,
  ) {
    this.runner = new Runner(program, table);
  }

  get hasSuspects(): boolean {
    return this.suspects.length > 0;
  }

  /** Forgets the effects that are chosen. Returns false if the others can no longer be. */
  settle(): boolean {
    const { table, pending, runner } = this;
    const all = [...pending];
    const chosen = all.findIndex(([, { effect }]) => effect.head === table.head) + 1;
    for (const [id, { effect, key }] of all.slice(0, chosen)) {
      runner.draft.release(effect.writes);
      pending.delete(id);
      this.keys.delete(key);
    }
    const [next] = pending.values();
    if (!next) return runner.head === table.head;
    return next.effect.base === table.head && next.slot > this.state.applied;
  }

  /** Proposes the waiting entries, and reports whether the core has taken all of them. */
  flush(): boolean {
    while (this.outbox[0]) {
      const [command, pending] = this.outbox[0];
      const slot = this.outlet.propose(command);
      if (slot === undefined) return false;
      if (pending) pending.slot = slot;
      this.outbox.shift();
    }
    return true;
  }

  /** Runs one suspect, or else requests from the queue. */
  startBatch(queue: Map<string, Request>): void {
    const suspect = this.suspects.shift();
    if (suspect) this.add(suspect);
    for (const [id, request] of suspect ? [] : queue) {
      if (this.held.length >= BATCH_ENTRIES) break;
      queue.delete(id);
      this.add(request);
    }
    // The next turn must come at once. Besides, an alarm may set the next one for right now, which
    // no request would keep the group awake for.
    if (suspect || this.held.length) this.outlet.markBusy();
  }

  /** Releases or drops the batch of the last turn. */
  endBatch(): void {
    if (this.runner.lateUse) this.dropBatch();
    else this.outbox.push(...this.held);
    this.batch = [];
    this.held = [];
  }

  private dropBatch(): void {
    const { lateUse, refusal } = this.runner;
    const again = this.batch.map(({ from, bytes, isSuspect }) => ({
      from,
      bytes,
      entry: readEntry(bytes),
      isSuspect: true,
      // If the method itself was refused, that error is nearer to the cause.
      fault: isSuspect ? (refusal ?? lateUse) : undefined,
    }));
    this.suspects.unshift(...again);

    for (const { entry } of this.batch) {
      const id = String(entry.id);
      this.keys.delete(this.pending.get(id)?.key);
      this.pending.delete(id);
    }
    this.runner = new Runner(this.program, this.table);
    for (const { effect } of this.pending.values()) this.runner.adopt(effect);
  }

  private add(request: Request): void {
    const { from, entry, fault } = request;
    const { id, at, key, action, command } = entry;
    const { machine } = this.state;
    if (this.pending.has(String(id)) || machine.outcomeOf(id)) return;
    const hasKey = key !== undefined;
    // The digest comes first, because the method may change its arguments.
    const effectOf = hasKey ? digest(command) : "";
    const header = { id, at, time: Date.now(), version: FORMAT_VERSION, key, effectOf };
    const enqueue = (text: string, pending?: Pending) => {
      // The core takes only one entry at a time with the same client and sequence number.
      const command = { client: randomId(), seq: 0, data: writeEntry(header, text) };
      this.held.push([command, pending]);
      if (this.batch.at(-1) !== request) this.batch.push(request);
    };
    // The entry fetches the key's first outcome. If there is none by then, the call comes again.
    if (hasKey && (machine.hasKey(key) || this.keys.has(key))) return void enqueue("null");

    const effect = action
      ? this.runner.ring(fault)
      : this.runner.call(...(command as Call), hasKey, fault);
    if (!effect) return;
    const answer = hasKey ? undefined : detachAnswer(effect);
    if (answer)
      this.outlet.send(from, { kind: "answer", id, ticket: effect.outcome }, toBytes(answer));

    const pending = { effect, key, slot: Number.POSITIVE_INFINITY };
    this.pending.set(String(id), pending);
    if (hasKey) this.keys.add(key);
    const commands = toCommands(effect);
    for (const [i, text] of commands.entries())
      enqueue(text, i === commands.length - 1 ? pending : undefined);
  }
}
