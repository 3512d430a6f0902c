// The effects that a leader has made, and that are not chosen yet. Each builds on the one before.

import type * as api from "@synodlab/synod";
import { randomId } from "../replicated/address";
import { digest } from "../replicated/digest";
import type { Outlet } from "../replicated/effects";
import { type Entry, writeEntry } from "../replicated/entry";
import { toBytes } from "../replicated/parts";
import type { State } from "../replicated/state";
import { detachAnswer } from "./answers";
import { type Effect, FORMAT_VERSION, toCommands } from "./format";
import { type Program, Runner } from "./runner";
import type { Table } from "./table";

export type Call = [method: string, args: unknown[]];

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
  /** The entries that wait for a free slot. The last one of an effect refers to it. */
  private outbox: [api.Command, Pending | undefined][] = [];

  constructor(
    program: Program,
    private table: Table,
    private state: State,
    private outlet: Outlet,
  ) {
    this.runner = new Runner(program, table);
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

  /** Runs a call that waits at replica `from`, or the alarm for a tick. */
  add(from: number, { id, at, key, action, command }: Entry): void {
    const { machine } = this.state;
    if (this.pending.has(String(id)) || machine.outcomeOf(id)) return;
    const hasKey = key !== undefined;
    // The digest comes first, because the method may change its arguments.
    const effectOf = hasKey ? digest(command) : "";
    const header = { id, at, time: Date.now(), version: FORMAT_VERSION, key, effectOf };
    const enqueue = (text: string, pending?: Pending) => {
      // The core takes only one entry at a time with the same client and sequence number.
      const command = { client: randomId(), seq: 0, data: writeEntry(header, text) };
      this.outbox.push([command, pending]);
    };
    // The entry fetches the key's first outcome. If there is none by then, the call comes again.
    if (hasKey && (machine.hasKey(key) || this.keys.has(key))) return void enqueue("null");

    const effect = action ? this.runner.ring() : this.runner.call(...(command as Call), hasKey);
    if (!effect) return;
    // An alarm may set the next one for right now, which no request would keep the group awake for.
    if (action) this.outlet.markBusy();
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
