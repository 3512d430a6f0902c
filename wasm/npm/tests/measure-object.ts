// The Worker that object_bench_test.go runs. Its class does the work of the one in
// measure-durable.ts, but through `replicate`.

import { replicate, stub } from "@synodlab/synod";
import { countRequest, countRows, links, type Namespace, type State, serve } from "./meter";
import type { Context } from "./object/fixtures";

const ORDER = { seat: "A1", buyer: "alice" };
/** Ten batches of this many keys, with about 100 bytes each, make a state of 10 MB. */
const BATCH_KEYS = 10_000;
const VALUE = "x".repeat(88);
const ROUND_TRIP_MS = 250;

let runs = 0;

class Counter {
  #kv: Context["storage"]["kv"];

  constructor(ctx: Context) {
    this.#kv = ctx.storage.kv;
  }

  add(_order: object): number {
    runs++;
    const total = (this.#kv.get<number>("total") ?? 0) + 1;
    this.#kv.put("total", total);
    return total;
  }

  fill(batch: number, count: number): void {
    for (let i = 0; i < count; i++) this.#kv.put(`row/${batch}/${1000 + i}`, VALUE);
  }

  list(): number {
    return [...this.#kv.list({ prefix: "row/5/", limit: 10 })].length;
  }
}

export class Locks extends replicate(Counter) {
  #state: State;

  constructor(state: State, env: object) {
    countRows(state);
    super(state, env);
    this.#state = state;
  }

  override fetch(request: Request): Promise<Response> {
    countRequest(request, this.#state);
    return super.fetch(request);
  }
}

function counter(objects: Namespace, name: string) {
  return stub<Counter>(objects, name, { timeoutMs: 30_000 });
}

/** Returns the milliseconds that a number of calls take if they are made at once. */
async function timeCalls(objects: Namespace, name: string, calls: number): Promise<number> {
  const start = Date.now();
  await Promise.all(Array.from({ length: calls }, () => counter(objects, name).add(ORDER)));
  return Date.now() - start;
}

/** Returns how many round trips slow links add to a burst of calls, and how often its method runs. */
async function burst(objects: Namespace, name: string, calls: number) {
  const fastMs = await timeCalls(objects, name, calls);
  runs = 0;
  links.delayMs = ROUND_TRIP_MS / 2;
  const slowMs = await timeCalls(objects, name, calls);
  links.delayMs = 0;
  return { roundTrips: (slowMs - fastMs) / ROUND_TRIP_MS, runs };
}

export default serve({
  propose: (objects, name) => counter(objects, name).add(ORDER),
  list: (objects, name) => counter(objects, name).list(),
  burst1: (objects, name) => burst(objects, name, 1),
  burst200: (objects, name) => burst(objects, name, 200),
  async fill10(objects, name) {
    await counter(objects, name).fill(5, 10);
    return true;
  },
  async fill(objects, name) {
    for (let batch = 0; batch < 10; batch++) await counter(objects, name).fill(batch, BATCH_KEYS);
    return true;
  },
});
