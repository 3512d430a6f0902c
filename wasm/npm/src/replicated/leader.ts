// The leader's queues of commands and reads. They may be dropped at any time, because the replicas
// that received the calls send them again.

import type * as api from "@synodlab/synod";
import type { Id } from "./entry";
import { MAX_REQUESTS } from "./requests";
import type { Store } from "./store";

/** Identifies a read that awaits confirmation, by the node that received it and its request ID. */
type Asker = [node: number, id: string];

export class Leader {
  /** The commands that wait for a free slot. */
  private commands = new Map<string, api.Command>();
  /** The reads that wait for the next round of confirmation, and those whose round has started. */
  private askers: Asker[] = [];
  private rounds = new Map<number, Asker[]>();

  constructor(
    private replica: api.Replica,
    private store: Store,
  ) {}

  get reading(): boolean {
    return this.rounds.size > 0;
  }

  get full(): boolean {
    return this.commands.size + this.askers.length >= 3 * MAX_REQUESTS;
  }

  addCommand(id: Id, data: Uint8Array): void {
    this.commands.set(String(id), { client: id[0], seq: id[1], data });
  }

  addRead(node: number, id: string): void {
    this.askers.push([node, id]);
  }

  clear(): void {
    this.commands.clear();
    this.rounds.clear();
    this.askers = [];
  }

  /** Passes the queued commands and reads to the core. */
  submit(now: number): void {
    for (const [id, command] of this.commands) {
      const { refused } = this.replica.propose(command);
      if (refused === "full" || refused === "electing") break;
      this.commands.delete(id);
    }
    if (!this.askers.length) return;
    const { round } = this.replica.read(now) as { round?: number };
    if (round === undefined) return;
    this.store.fence();
    this.rounds.set(round, [...(this.rounds.get(round) ?? []), ...this.askers.splice(0)]);
  }

  /** Ends the rounds that have a result, and returns the reads that are confirmed. */
  confirmed(results: api.Output["reads"]): Asker[] {
    const all: Asker[] = [];
    for (const { round: last, confirmed } of results) {
      for (const [round, askers] of this.rounds) {
        if (round > last) continue;
        this.rounds.delete(round);
        if (confirmed) all.push(...askers);
      }
    }
    return all;
  }
}
