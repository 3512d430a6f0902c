// Plays each step on the WebAssembly core, as a visitor who only does what the hints say.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Core } from "../../src/engine/core";
import type { Frame } from "../../src/engine/frame";
import { Instance } from "../../src/engine/instance";
import { type LiveOperations, liveOperations } from "../../src/engine/live";
import * as actions from "../../src/play/actions";
import type { Controller } from "../../src/play/controller";
import { LiveRun } from "../../src/play/live-run";
import * as guards from "../../src/play/safeguards";
import { Script } from "../../src/play/script";
import { type Step, scriptOf, stepOf, steps } from "../../src/play/steps";
import "./library";

const RUNS = process.env.SYNOD_SOAK ? 100 : 3;

const wasm = readFileSync(process.env.SYNOD_WASM ?? "../bin/synod.wasm");
const instance = new Instance(new WebAssembly.Module(wasm));
/** It is called whenever the run waits for the core, which is when a page's timers can fire. */
let whileWaiting = () => {};
const live = (name: keyof LiveOperations, ...args: unknown[]) => {
  whileWaiting();
  return Reflect.apply(liveOperations[name], undefined, [instance, ...args]);
};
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

/** Does what the step's hint says, if it says to do anything. */
async function obey(step: Step): Promise<void> {
  const frame = run.frame!;
  const { servers = [], press, offer } = step.hint(frame, run.script);
  const plans = {
    Split: actions.split(frame, step.lacks === guards.slowClock),
    Heal: actions.heal(frame),
    Write: actions.request(frame, "put(a,42)"),
  };
  if (press) await run.act(() => plans[press]);
  if (servers[0])
    await run.act(() => actions.toggleServer(frame, frame.nodes.indexOf(servers[0]!)));
  let acted: Promise<unknown> | undefined;
  const act: LiveRun["act"] = (choose) => (acted = run.act(choose));
  offer?.[1]({ act, nextWrite: { key: "a", value: "42" } } as unknown as Controller);
  await acted;
}

type Detour = (frame: Frame) => actions.Plan;

/** Follows the hints, at a random pace, until the step ends. It returns the time that this took. */
async function play(step: Step, seed: number, ...detours: Detour[]): Promise<number> {
  const random = randomFrom(seed);
  await run.open(seeded(scriptOf(step), seed));
  assert.equal(stepOf(run.script), step);
  await run.seek(run.at + random(120_000));
  for (const detour of detours) {
    await run.act(detour);
    await run.seek(run.at + 300);
  }
  const [began, pace] = [run.at, 1 + random(6000)];
  while (!(step.survives ? run.frame!.survived[step.survives] : run.conflict)) {
    assert.ok(run.at - began < 60_000 && !run.over, run.script.text(run.at));
    await obey(step);
    await run.seek(run.at + 300 + random(pace));
  }
  return run.at - began;
}

function assertGuaranteesHold(): void {
  assert.ok(!Object.values(run.frame!.guarantees).includes("broken"), run.script.text(run.at));
}

// Dropping a message takes a pointer, so only a browser test plays that step.
for (const step of steps.filter(({ survives }) => survives && survives !== "drop"))
  test(`${step.title}: hints lead to a fault that the cluster survives`, async () => {
    for (let seed = 1; seed <= RUNS; seed++) {
      await play(step, seed);
      assertGuaranteesHold();
    }
  });

const stop = (server: number) => (frame: Frame) => actions.toggleServer(frame, server);
const read: Detour = (frame) => actions.request(frame, "get(a)");
const detours: Record<string, Detour[]> = {
  "stopping S4": [stop(3)],
  "stopping S1": [stop(0)],
  "stopping S2": [stop(1)],
  "a split and a crash": [actions.split, stop(3)],
  "a read without a majority": [stop(2), stop(3), stop(4), read],
  "cutting a link": [(frame) => actions.toggleLink(frame, 2, 3)],
};

// The hints of "Lose a confirmed write" may offer a new start instead.
for (const step of steps.filter((s) => s.survives !== "drop" && s.lacks !== guards.hiddenDamage))
  for (const [name, detour] of Object.entries(detours).slice(
    0,
    process.env.SYNOD_SOAK ? undefined : 1,
  ))
    test(`${step.title}: hints lead back after ${name}`, async () => {
      for (let seed = 1; seed <= Math.ceil(RUNS / 20); seed++) await play(step, seed, ...detour);
    });

test("The leader that is cut off in step 2 is replaced before any timer runs out", async () => {
  const step = steps.find(({ survives }) => survives === "silence")!;
  for (let seed = 1; seed <= RUNS; seed++) {
    await play(step, seed);
    const election = run.frame!.survived.silence!.facts[1]!;
    assert.match(election.text, /gave up before/, run.script.text(run.at));
  }
});

// Otherwise an address that is saved meanwhile would open the run before its failure.
test("A run does not look rewound while it goes back to the moment of a failure", async (t) => {
  let looksRewound = false;
  whileWaiting = () => {
    looksRewound ||= run.rewound;
  };
  t.after(() => {
    whileWaiting = () => {};
  });

  await play(steps.find((step) => step.lacks)!, 1);

  assert.ok(run.conflict);
  assert.equal(looksRewound, false);
});

for (const step of steps) {
  const safeguard = step.lacks;
  if (!safeguard) continue;
  test(`${safeguard.name}: hints cause a violation that the safeguard prevents`, async (t) => {
    let longest = 0;
    for (let seed = 1; seed <= RUNS; seed++) {
      longest = Math.max(longest, await play(step, seed));
      assert.match(
        run.conflict!.facts.map((fact) => fact.headline).join(" | "),
        safeguard === guards.forgetfulDisks || safeguard === guards.hiddenDamage
          ? /^(slot \d+): .* \| \1: /
          : /^a=42 \| a is not set$/,
        run.script.text(run.at),
      );
      await run.open(guards.restored(safeguard, run.script), run.end + 30_000);
      assertGuaranteesHold();
    }
    t.diagnostic(`the slowest of ${RUNS} visitors took ${longest} ms`);
  });

  test(`${safeguard.name}: random actions never crash the core or break the replay`, async () => {
    for (let seed = 1; seed <= RUNS; seed++) {
      const random = randomFrom(seed);
      await run.open(scriptOf(step));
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
      assertGuaranteesHold();
    }
  });
}

test("a correct answer from a server that is behind is not a stale read", async () => {
  await run.open(scriptOf(steps.find((step) => step.lacks === guards.localReads)!));
  await run.act(actions.split);
  await run.seek(60_000);
  await run.act((frame) => actions.request(frame, "get(a)", 0));
  await run.seek(62_000);
  assert.equal(actions.visitorOf(run.frame!)?.status, "a is not set");
  assertGuaranteesHold();
});
