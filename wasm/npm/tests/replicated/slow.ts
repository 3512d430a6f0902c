// Tests that a slow leader hands over, and that other slowness causes few elections or none.

import assert from "node:assert/strict";
import type { Platform } from "../../src/testing/platform";
import { add, NODES, QUIET_MS, type Rig, scenario, V0, V1, V2 } from "./fixtures";
import { callSteadily, command, leaderOf, watchHandOvers } from "./traffic";

/** A call to a healthy group takes less than this. */
const NORMAL_MS = 300;

/** Starts a group, and returns its leader and a list that gets the time of each hand-over. */
async function start(rig: Rig): Promise<{ leader: number; handOvers: number[] }> {
  await rig.group.propose(add("a"));
  return { leader: await leaderOf(rig), handOvers: watchHandOvers(rig.platform) };
}

for (const [topMs, withinMs] of [
  [400, 1000],
  [3000, 15_000],
] as const)
  for (const kind of ["commands", "reads"])
    scenario(
      `${kind} succeed while the leader's delay grows to ${topMs} ms`,
      V1,
      async (rig, p) => {
        const { leader, handOvers } = await start(rig);
        for (const node of NODES) rig.object(node).skewMs = 700 * node;
        p.network.slowDown(`g/${leader}`, topMs, withinMs);
        const call = kind === "reads" ? () => rig.group.read() : command(rig.group);
        const { failed, finalMs } = await callSteadily(p, 20_000, call);
        assert.equal(failed, 0);
        assert.ok(finalMs < NORMAL_MS, `a call took ${finalMs} ms`);
        assert.equal(handOvers.length, 1);

        p.network.heal();
        await p.sleep(2 * QUIET_MS);
        assert.ok(!p.objects().some((object) => object.instance), "the group does not sleep");
        await rig.expect(["a"]);
      },
    );

scenario("each leader in turn hands over if the slowness does not follow", V0, async (rig, p) => {
  const { handOvers } = await start(rig);
  for (let turn = 1; turn <= 4; turn++) {
    p.network.slowDown(`g/${await leaderOf(rig)}`, 400, 1000);
    await callSteadily(p, 6000, command(rig.group));
    assert.equal(handOvers.length, turn);
    p.network.heal();
    await callSteadily(p, 11_000, command(rig.group));
  }
});

const INNOCENT: Record<string, (p: Platform, leader: number) => unknown> = {
  "round trips take 300 ms": (p) => {
    p.network.latencyMs = () => 150;
  },
  "a follower is slow": (p, leader) => p.network.slowDown(`g/${(leader + 1) % 3}`, 3000, 10_000),
  "both followers are slow": (p, leader) => {
    p.network.slowDown(`g/${(leader + 1) % 3}`, 300, 1000);
    p.network.slowDown(`g/${(leader + 2) % 3}`, 3000, 5000);
  },
  "all links slow down": (p) => {
    for (const node of NODES) p.network.slowDown(`g/${node}`, 800, 10_000);
  },
  "all links are slow and uneven": (p) => {
    p.network.latencyMs = () => 200 + p.random.below(400);
  },
  "it is slow for two seconds at a time": async (p, leader) => {
    for (let i = 0; i < 5; i++) {
      p.network.slowDown(`g/${leader}`, 300, 200);
      await p.sleep(2000);
      p.network.heal();
      await p.sleep(2000);
    }
  },
  "it is slow, but its followers cannot reach each other": (p, leader) => {
    p.network.slowDown(`g/${leader}`, 400, 1000);
    p.network.cut(`g/${(leader + 1) % 3}`, `g/${(leader + 2) % 3}`);
  },
  "it is slow, but a follower is unreachable": (p, leader) => {
    p.network.slowDown(`g/${leader}`, 400, 1000);
    p.network.isolate(`g/${(leader + 1) % 3}`);
  },
};

for (const [situation, begin] of Object.entries(INNOCENT))
  scenario(`a leader stays if ${situation}`, V1, async (rig, p) => {
    const { leader, handOvers } = await start(rig);
    void begin(p, leader);
    const { failed } = await callSteadily(p, 20_000, command(rig.group));
    assert.deepEqual({ failed, handOvers }, { failed: 0, handOvers: [] });
  });

scenario("slow disks everywhere cause at most one hand-over in a pause", V1, async (rig, p) => {
  const { handOvers } = await start(rig);
  p.commitMs = () => 600;
  assert.equal((await callSteadily(p, 20_000, command(rig.group))).failed, 0);
  assert.ok(handOvers.length <= 1);
});

class Different extends V2 {
  override save(): unknown {
    return [];
  }
}

for (const [problem, code] of Object.entries({ halted: V1, disputed: Different }))
  scenario(`a slow leader stays if a follower is ${problem}`, V2, async (rig, p) => {
    const { leader, handOvers } = await start(rig);
    const follower = (leader + 1) % 3;
    rig.deploy(code, [follower]);
    assert.match(await rig.problems(), new RegExp(`replica ${follower}`));
    p.network.slowDown(`g/${await leaderOf(rig)}`, 400, 1000);
    const { failed } = await callSteadily(p, 15_000, command(rig.group));
    assert.deepEqual({ failed, handOvers }, { failed: 0, handOvers: [] });
  });

/** Lets the slowness follow the leadership: the links of whichever replica leads are slow. */
function slowDownEachLeader(rig: Rig): () => Promise<unknown> {
  const { network } = rig.platform;
  let leader = "";
  network.latencyMs = (from, to) =>
    from !== "caller" && to !== "caller" && [from, to].includes(leader) ? 280 : 10;
  const client = rig.through(async (send) => {
    const response = (await send()) as Response;
    if (response.ok) leader = `g/${response.headers.get("Leader")}`;
    return response;
  });
  return command(client);
}

for (const [pace, restMs] of Object.entries({ "stays awake": 0, "sleeps in between": 6000 }))
  scenario(`pauses between hand-overs grow in a group that ${pace}`, V1, async (rig, p) => {
    const { handOvers } = await start(rig);
    const call = slowDownEachLeader(rig);
    for (const end = Date.now() + 200_000; handOvers.length < 4 && Date.now() < end; ) {
      assert.equal((await callSteadily(p, 8000, call)).failed, 0);
      await p.sleep(restMs);
    }
    const pauses = handOvers.slice(1).map((at, i) => at - handOvers[i]!);
    assert.equal(pauses.length, 3);
    assert.ok(
      pauses.every((ms, i) => ms >= 20_000 * 2 ** i),
      `the pauses were ${pauses}`,
    );
  });
