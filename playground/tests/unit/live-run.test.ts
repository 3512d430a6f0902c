import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Core } from "../../src/engine/core";
import { Instance } from "../../src/engine/instance";
import { type LiveOperations, liveOperations } from "../../src/engine/live";
import { LiveRun } from "../../src/play/live-run";
import { Script } from "../../src/play/script";
import "./library";

const MINUTE = 60_000;
const wasm = new WebAssembly.Module(readFileSync(process.env.SYNOD_WASM ?? "../bin/synod.wasm"));

function newCore(): Core {
  const instance = new Instance(wasm);
  const live = (name: keyof LiveOperations, ...args: unknown[]) =>
    Reflect.apply(liveOperations[name], undefined, [instance, ...args]);
  return { live } as unknown as Core;
}

test("after an action in the past, the run is the one that its link opens", async () => {
  const script = Script.fresh()
    .with(MINUTE, ["crash S1"])
    .with(2 * MINUTE, ["restart S1", "You sends put(a,1) to S2"])
    .with(4 * MINUTE, ["crash S5"]);
  const run = new LiveRun(newCore());
  await run.open(script, 5 * MINUTE);

  for (const at of [3 * MINUTE, MINUTE / 2]) {
    await run.seek(at);
    assert.equal(await run.act(() => ["crash S3"]), "");
    assert.doesNotMatch(run.script.text(), /crash S5/);

    const fresh = newCore();
    const later = at + 2 * MINUTE;
    await fresh.live("openLive", run.script.text());
    await run.seek(later);
    const { json } = await fresh.live("frame", later, later, later);
    assert.deepEqual(await run.frameAt(later), JSON.parse(json));
  }
});
