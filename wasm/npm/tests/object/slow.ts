// Tests methods and alarms that compute for so long that the followers notice.

import assert from "node:assert/strict";
import { test } from "node:test";
import { replicate } from "@synodlab/synod";
import type { Platform } from "../../src/testing/platform";
import { QUIET_MS, type Rig, run, SEED, SOAK } from "../replicated/fixtures";
import { client, roles, Store, seen, via } from "./fixtures";

let platform: Platform;

/** The object's next event waits for the computation. */
function compute(ms: number): void {
  const { actor, now } = platform.scheduler;
  actor.busyUntil = Math.max(actor.busyUntil, now) + ms;
}

class Slow extends Store {
  work(ms: number): number {
    compute(ms);
    return this.add();
  }

  /** On Cloudflare, the clock does not move until the object has nothing left to do. */
  workUnnoticed(ms: number): number {
    platform.scheduler.actor.host.skewMs -= ms;
    return this.work(ms);
  }

  report(ms: number): string {
    compute(ms);
    seen.runs++;
    return "x".repeat(5000);
  }

  override alarm(): void {
    this.work(this.kv.get<number>("alarm ms")!);
  }
}

const SLOW = replicate(Slow);

function eachSeed(name: string, body: (rig: Rig, p: Platform) => Promise<void>): void {
  void test(name, async () => {
    for (let seed = SEED; seed < SEED + (SOAK ? 20 : 2); seed++) {
      const start = async (rig: Rig, p: Platform) => {
        platform = p;
        await client(p).total();
        seen.runs = 0;
        await body(rig, p);
      };
      await run(SLOW, start, seed);
    }
  });
}

/** Starts a write every 200 ms while `work` runs. */
async function amongWrites<T>(p: Platform, work: Promise<T>): Promise<T> {
  const writes: Promise<void>[] = [];
  const ended = work.then(() => true);
  while (!(await Promise.race([ended, p.sleep(200)])))
    writes.push(client(p, { timeoutMs: 30_000 }).put("other", writes.length));
  await Promise.all(writes);
  return work;
}

eachSeed("a slow method counts once, and runs at most once on each replica", async (_, p) => {
  assert.equal(await amongWrites(p, client<Slow>(p).work(3000)), 1);
  assert.equal(await client(p).total(), 1);
  assert.ok(seen.runs <= 3, `${seen.runs} runs`);
});

eachSeed("a slow read delivers its large answer", async (_, p) => {
  assert.equal((await client<Slow>(p).report(3000)).length, 5000);
  assert.ok(seen.runs <= 3, `${seen.runs} runs`);
});

for (const ms of [3000, 20_000]) {
  eachSeed(`an alarm of ${ms} ms counts once, without a caller`, async (_, p) => {
    await client(p).put("alarm ms", ms);
    await client(p).wakeIn(QUIET_MS);
    await p.sleep(QUIET_MS + 2 * ms + 10_000);
    const { runs } = seen;
    assert.deepEqual([await client(p).total(), seen.runs], [1, runs]);
    assert.ok(runs <= 3, `${runs} runs`);
  });
}

eachSeed("newer calls do not keep a slow alarm from counting", async (_, p) => {
  await client(p).put("alarm ms", 3000);
  await client(p).wakeIn(500);
  await amongWrites(p, p.sleep(10_000));
  assert.equal(await client(p).total(), 1);
  assert.ok(seen.runs <= 3, `${seen.runs} runs`);
});

for (const method of ["work", "workUnnoticed"] as const) {
  eachSeed(`a burst of calls to ${method} keeps the leader in office`, async (rig, p) => {
    p.network.latencyMs = () => 20;
    const [leader] = await roles(rig);
    await Promise.all(Array.from({ length: 100 }, () => via<Slow>(p, leader)[method](18)));
    assert.deepEqual([seen.runs, (await roles(rig))[0]], [100, leader]);
  });
}
