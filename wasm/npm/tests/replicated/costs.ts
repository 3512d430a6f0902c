// Tests the rows that a group writes, including those of its snapshots and those that it deletes.
// It also calculates the manual's table of costs.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type Command, duration, QUIET_MS, scenario, V0, V1 } from "./fixtures";

const PACES = [
  { pace: "busy", pauseMs: 0, commands: 200, maxRows: 4.7 },
  { pace: "slow", pauseMs: 1000, commands: 100, maxRows: 5 },
  { pace: "sleeping", pauseMs: QUIET_MS, commands: 5, maxRows: 36 },
];

for (const [name, Class] of Object.entries({ V0, V1 }))
  for (const { pace, pauseMs, commands, maxRows } of PACES)
    scenario(
      `a ${pace} group of ${name} writes at most ${maxRows} rows per command`,
      Class,
      async (rig, p) => {
        await rig.group.propose({ op: "time" });
        await p.sleep(QUIET_MS);
        p.stats.rows = 0;
        for (let i = 0; i < commands; i++) {
          await rig.group.propose({ op: "time" });
          await p.sleep(pauseMs);
        }
        await p.sleep(QUIET_MS);
        assert.ok(p.stats.rows <= commands * maxRows, `${p.stats.rows / commands} rows`);
      },
    );

class Hourly extends V1 {
  override apply(command: Command, time: number) {
    this.proposeAt(time + 3_600_000, command);
  }
}

scenario("a timer in a sleeping group writes at most 55 rows", Hourly, async (rig, p) => {
  await rig.group.propose({ op: "tick" });
  await p.sleep(QUIET_MS);
  p.stats.rows = 0;
  await p.sleep(5 * 3_600_000);
  assert.ok(p.stats.rows <= 5 * 55, `${p.stats.rows / 5} rows`);
});

/** Cloudflare's list prices for a million of each, in dollars. An object is billed for 128 MB. */
const PRICES = { request: 0.15, message: 0.15 / 20, row: 1, second: 12.5 * 0.128 };
const SAMPLE_MS = 50;

const TABLE = [
  { pace: "100 calls a second", everyMs: 10, commands: 500 },
  { pace: "One a second", everyMs: 1000, commands: 180 },
  { pace: "One every 3 s", everyMs: 3000, commands: 10 },
  { pace: "Each wakes the group", everyMs: QUIET_MS, commands: 10 },
];

/** Returns the numbers in a row of the manual's table. */
function figuresInManual(pace: string): number[] {
  const installed = import.meta.resolve("@synodlab/synod");
  const manual = readFileSync(new URL("GROUPS.md", installed), "utf8");
  const row = manual.split(`| ${pace} |`)[1]?.split("\n")[0] ?? "";
  return (row.match(/[\d.]+/g) ?? []).map(Number);
}

for (const { pace, everyMs, commands } of TABLE)
  scenario(`the manual has the right costs for "${pace}"`, V1, async (rig, p) => {
    p.network.latencyMs = () => 35;
    p.commitMs = () => 10;
    const propose = () => rig.group.propose({ op: "time" });
    // The group's creation and its first snapshot do not count.
    await propose();
    await p.sleep(QUIET_MS);
    await Promise.all([propose(), p.sleep(Math.max(everyMs, 1000))]);

    Object.assign(p.stats, { requests: 0, messages: 0, rows: 0 });
    const calls: Promise<number>[] = [];
    const stepMs = Math.min(everyMs, SAMPLE_MS);
    let awakeMs = 0;
    for (let ms = 0; ms < commands * everyMs; ms += stepMs) {
      if (ms % everyMs === 0) calls.push(duration(propose()));
      await p.sleep(stepMs);
      for (const { instance } of p.objects()) if (instance?.busy) awakeMs += stepMs;
    }

    const { requests, messages, rows } = p.stats;
    const forDuration = (awakeMs / 1000) * PRICES.second;
    const total =
      forDuration + requests * PRICES.request + messages * PRICES.message + rows * PRICES.row;
    const medianMs = (await Promise.all(calls)).sort((a, b) => a - b)[commands / 2]!;
    const calculated = [rows / commands, forDuration / commands, total / commands, medianMs];
    const stated = figuresInManual(pace);
    assert.ok(
      calculated.every((figure, i) => Math.abs(stated[i]! / figure - 1) < 0.1),
      `the manual has ${stated.join(", ")} instead of ${calculated.join(", ")}`,
    );
  });

for (const wiped of [false, true])
  scenario(
    `a silent replica keeps no ${wiped ? "wiped " : ""}peer in memory`,
    V1,
    async (rig, p) => {
      await rig.group.propose({ op: "time" });
      await p.sleep(QUIET_MS);
      p.network.isolate("g/2");
      if (wiped) rig.object(0).wipe();
      // A wiped replica has no vote, which leaves no majority.
      const call = rig.via(0).propose({ op: "time" });
      await (wiped ? assert.rejects(call) : call);
      await p.sleep(2 * QUIET_MS);
      for (const node of [0, 1])
        assert.ok(!rig.object(node).instance, `replica ${node} is in memory`);
    },
  );
