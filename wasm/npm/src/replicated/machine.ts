// Executes each command once on the user's state, however often it is in the log.

import type * as api from "@synodlab/synod";
import { reason } from "../error";

/** This is part of every group's genesis, and must stay. */
export const MAX_COMMAND_BYTES = 64 << 10;
/** How long the outcome of a command is remembered. An older command is not executed. */
export const REMEMBER_MS = 60_000;

/** A command as the log holds it, in JSON. `at` is the clock of the Worker that proposed it. */
export interface Envelope {
  id: [client: number, seq: number];
  at: number;
  command: unknown;
}

export interface Outcome {
  result?: unknown;
  error?: string;
}

/** What a snapshot holds besides the core's checkpoint, in JSON. */
interface Saved {
  version: 1;
  time: number;
  done: [id: string, [at: number, outcome: string]][];
  state: unknown;
}

/** Returns the Outcome of a function in JSON, so that later changes cannot reach it. */
function outcomeOf(work: () => unknown): string {
  try {
    const result = work();
    if (result instanceof Promise) throw new Error("apply and query must not be async");
    return JSON.stringify({ result });
  } catch (error) {
    return JSON.stringify({ error: reason(error) });
  }
}

export class Machine {
  /** The latest `at` in the log so far. Every replica has the same after the same slot. */
  private time = 0;
  private done = new Map<string, [at: number, outcome: string]>();

  constructor(private user: api.Replicated) {}

  /** Returns the outcome of a command that has been executed. */
  recall(id: string): string | undefined {
    return this.done.get(id)?.[1];
  }

  apply(data: Uint8Array): void {
    const { id, at, command }: Envelope = JSON.parse(new TextDecoder().decode(data));
    this.time = Math.max(this.time, at);
    const oldest = this.time - REMEMBER_MS;
    for (const [other, [otherAt]] of this.done) {
      if (otherAt >= oldest) break;
      this.done.delete(other);
    }
    // An older command may have been executed and forgotten. Its caller has given up by now.
    if (at < oldest || this.done.has(String(id))) return;
    this.done.set(String(id), [at, outcomeOf(() => this.user.apply(command, this.time))]);
  }

  query(query: unknown): string {
    return outcomeOf(() => this.user.query(query));
  }

  save(): Uint8Array {
    const { time, done, user } = this;
    const saved: Saved = { version: 1, time, done: [...done], state: user.save() };
    return new TextEncoder().encode(JSON.stringify(saved));
  }

  restore(bytes: Uint8Array): void {
    const { version, time, done, state }: Saved = JSON.parse(new TextDecoder().decode(bytes));
    if (version !== 1) throw new Error("a newer version of the package wrote this snapshot");
    this.time = time;
    this.done = new Map(done);
    this.user.restore(state);
  }
}
