import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Core } from "../../src/engine/core";
import { Instance } from "../../src/engine/instance";
import { type LiveOperations, liveOperations } from "../../src/engine/live";
import { LiveRun } from "../../src/play/live-run";
import { Script } from "../../src/play/script";

const MINUTE = 60_000;
const wasm = new WebAssembly.Module(readFileSync(process.env.SYNOD_WASM ?? "../bin/synod.wasm"));

/** The scenarios that any core has begun. */
const opened: unknown[] = [];

function newCore(): Core {
  const instance = new Instance(wasm);
  const live = (name: keyof LiveOperations, ...args: unknown[]) => {
    if (name === "openLive") opened.push(args[0]);
    return Reflect.apply(liveOperations[name], undefined, [instance, ...args]);
  };
  return { live, sibling: newCore } as unknown as Core;
}

const script = Script.fresh()
  .with(5 * MINUTE, ["crash S1"])
  .with(13 * MINUTE, ["restart S1", "You sends put(a,1) to S2"])
  .with(23 * MINUTE, ["crash S5"]);

/** Acts in the past, checks the result against its link, and reports whether it began anew. */
async function branch(run: LiveRun, at: number): Promise<boolean> {
  await setImmediate(); // lets the standby catch up
  await run.seek(at);
  opened.length = 0;
  assert.equal(await run.act(() => ["crash S3"]), "");
  const repeated = opened.includes(run.script.text());
  const [fresh, later] = [newCore(), at + 2 * MINUTE];
  await fresh.live("openLive", run.script.text());
  await run.seek(later);
  const { json } = await fresh.live("frame", later, later, later);
  assert.deepEqual(await run.frameAt(later), JSON.parse(json));
  return repeated;
}

test("branching a long run replays it from the start only for an early branch", async () => {
  const run = new LiveRun(newCore());
  await run.open(script, 24 * MINUTE);
  assert.equal(await branch(run, 22 * MINUTE), false);
  assert.equal(await branch(run, 21 * MINUTE), false);
  assert.equal(await branch(run, 4 * MINUTE), true);
});

test("a script that cannot be appended to a live run is replayed from the start", async () => {
  const run = new LiveRun(newCore());
  await run.open(script.with(MINUTE, ["crash S4"]), 24 * MINUTE);
  assert.equal(await branch(run, 14 * MINUTE), true);
  assert.equal(script.with(24 * MINUTE, ["wipe S5"]).countAppended(script), undefined);
});
