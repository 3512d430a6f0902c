// Tests the limit on the Go handlers in an isolate. A function stands in for the Go program.

import assert from "node:assert/strict";
import { type Group, goWorker } from "@synodlab/synod";
import type { Binding } from "../../src/go/worker";
import type { Platform } from "../../src/testing/platform";
import { duration, scenario, V1 } from "./fixtures";

type Env = Record<string, Binding>;

/** Returns a Worker whose handlers call a group that takes `groupMs` to answer. */
function slowWorker(p: Platform, groupMs: number) {
  const seen = { running: 0, peak: 0, order: [] as unknown[] };
  const read = () => p.sleep(groupMs).then(() => new Uint8Array());
  async function handle(request: unknown, env: Env): Promise<Response> {
    if (request === "stall") await new Promise(() => undefined);
    seen.order.push(request);
    seen.peak = Math.max(seen.peak, ++seen.running);
    await new Promise((resolve) => env["synod:1"]!("g", "read", new Uint8Array(), resolve));
    seen.running--;
    if (request === "throw") throw new Error("thrown by the handler");
    return new Response("done");
  }
  const worker = goWorker({ fetch: handle, scheduled: handle }, () => ({ read }) as Group);
  return { seen, worker, fetch: (request: unknown) => worker.fetch(request, {}) };
}

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

scenario("ten handlers run at a time, even while their group is slow", V1, async (_, p) => {
  const { seen, fetch } = slowWorker(p, 6000);
  const responses = await Promise.all(numbers(30).map(fetch));
  assert.ok(responses.every(({ ok }) => ok));
  assert.equal(seen.peak, 10);
  const round = (n: unknown) => Math.floor(Number(n) / 10);
  assert.deepEqual(seen.order.map(round), numbers(30).map(round));
});

scenario("a request is refused past either limit, but no cron trigger is", V1, async (_, p) => {
  const { seen, worker, fetch } = slowWorker(p, 10_000);
  const admitted = Promise.all(numbers(210).map(fetch));
  const trigger = worker.scheduled("trigger", {});
  const extra = fetch("extra");
  assert.equal(await duration(extra), 0);
  assert.equal((await extra).status, 503);

  assert.equal((await admitted).filter(({ ok }) => ok).length, 20);
  await trigger;
  assert.equal(seen.order.length, 21);
  assert.equal(seen.peak, 10);
});

scenario("handlers that throw or stall give up their turns", V1, async (_, p) => {
  const { fetch } = slowWorker(p, 10);
  await Promise.all(numbers(20).map(() => assert.rejects(fetch("throw"), /by the handler/)));
  assert.ok((await duration(fetch("next"))) < 20);

  for (const _ of numbers(10)) void fetch("stall");
  assert.ok((await duration(fetch("next"))) < 2100);
});

scenario("canceled requests give up their turns and their places", V1, async (_, p) => {
  const { fetch } = slowWorker(p, 1000);
  await p.spawn({ name: "canceled", skewMs: 0 }, async () => {
    const { actor } = p.scheduler;
    for (const n of numbers(210)) void fetch(n);
    await p.sleep(100);
    // The runtime drops the timers of a canceled request.
    for (const timer of actor.timers) timer.canceled = true;
  });
  await p.sleep(1000);
  const response = fetch("next");
  assert.ok((await duration(response)) < 3500);
  assert.ok((await response).ok);
});
