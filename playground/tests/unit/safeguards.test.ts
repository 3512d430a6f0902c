// Plays each challenge on the WebAssembly core, as a visitor who only does what the hints say.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Core } from "../../src/engine/core";
import type { Frame } from "../../src/engine/frame";
import { Instance } from "../../src/engine/instance";
import { type LiveOperations, liveOperations } from "../../src/engine/live";
import * as actions from "../../src/play/actions";
import { LiveRun } from "../../src/play/live-run";
import * as guards from "../../src/play/safeguards";
import { Script } from "../../src/play/script";

const RUNS = process.env.SYNOD_SOAK ? 100 : 3;

const wasm = readFileSync(process.env.SYNOD_WASM ?? "../bin/synod.wasm");
const instance = new Instance(new WebAssembly.Module(wasm));
const live = (name: keyof LiveOperations, ...args: unknown[]) =>
  Reflect.apply(liveOperations[name], undefined, [instance, ...args]);
const run = new LiveRun({ live } as unknown as Core);

/** Returns a source of repeatable random numbers below a limit. */
function randomFrom(seed: number): (limit: number) => number {
  let state = seed * 7919;
  return (limit) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % limit;
  };
}

const seeded = (script: Script, seed: number) =>
  Script.read(script.text().replace(/seed \d+/, `seed ${seed}`)).script;

function obey(safeguard: guards.Safeguard, frame: Frame): actions.Plan {
  const { text } = safeguard.hint(frame);
  const server = Number(/S(\d)/.exec(text)?.[1]) - 1;
  if (text.includes("Press Split")) return actions.split(frame, safeguard === guards.slowClock);
  if (text.includes("Press Heal")) return actions.heal(frame);
  if (text.includes("Write")) return actions.request(frame, "put(a,42)");
  if (text.includes("send your read")) return actions.request(frame, "get(a)", server);
  return text.includes("click") ? actions.toggleServer(frame, server) : "The hint says to wait.";
}

for (const safeguard of guards.safeguards) {
  test(`${safeguard.name}: hints cause a violation that the safeguard prevents`, async (t) => {
    let longest = 0;
    for (let seed = 1; seed <= RUNS; seed++) {
      const random = randomFrom(seed);
      await run.open(seeded(guards.without(safeguard), seed));
      await run.seek(run.at + random(120_000));
      const [began, pace] = [run.at, 1 + random(6000)];
      while (!run.conflict) {
        assert.ok(run.at - began < 60_000, run.script.text(run.at));
        await run.act((frame) => obey(safeguard, frame));
        await run.seek(run.at + 300 + random(pace));
      }
      longest = Math.max(longest, run.at - began);
      assert.match(
        run.conflict.facts.map((fact) => fact.headline).join(" | "),
        safeguard === guards.forgetfulDisks
          ? /^(slot \d+): .* \| \1: /
          : /^a=42 \| a is not set$/,
        run.script.text(run.at),
      );
      await run.open(seeded(guards.restored(safeguard, run.script), seed), run.end + 30_000);
      assert.deepEqual(run.frame!.broken, []);
    }
    t.diagnostic(`the slowest of ${RUNS} visitors took ${longest} ms`);
  });

  test(`${safeguard.name}: random actions never crash the core or break the replay`, async () => {
    for (let seed = 1; seed <= RUNS; seed++) {
      const random = randomFrom(seed);
      await run.open(guards.without(safeguard));
      for (let i = 0; i < 40 && !run.over; i++) {
        const [frame, server] = [run.frame!, random(5)];
        const plans = [
          actions.toggleServer(frame, server),
          [`restart S${server + 1}`],
          actions.toggleLink(frame, server, (server + 1 + random(4)) % 5),
          actions.timeOut(frame.nodes[server]!),
          actions.request(frame, random(2) ? `put(x,${i})` : "get(x)", server),
          actions.split(frame, safeguard === guards.slowClock),
          actions.heal(frame),
          random(2) ? actions.addServer(frame) : actions.removeServer(frame),
        ];
        await run.act(() => plans[random(plans.length)]!);
        await assert.doesNotReject(
          run.seek(run.at + random(5000)),
          run.script.text(run.at + 5000),
        );
      }
      if (run.over) assert.equal(run.conflict?.facts.length, 2, run.script.text(run.at));
      await run.open(guards.restored(safeguard, run.script), run.end);
      assert.deepEqual(run.frame!.broken, [], run.script.text(run.at));
    }
  });
}

test("a correct answer from a server that is behind is not a stale read", async () => {
  await run.open(guards.without(guards.localReads));
  await run.act(actions.split);
  await run.seek(60_000);
  await run.act((frame) => actions.request(frame, "get(a)", 0));
  await run.seek(62_000);
  assert.equal(actions.visitorOf(run.frame!)?.status, "a is not set");
  assert.deepEqual(run.frame!.broken, []);
});
