// Tests that recover and move discard nothing because an answer is missing or outdated.

import assert from "node:assert/strict";
import { add, type Command, QUIET_MS, type Rig, scenario, V0, V1 } from "./fixtures";

/** Lets replicas 0 and 1 acknowledge "b" while they are separated from replica 2. */
async function leaveBehind(rig: Rig): Promise<void> {
  const { network } = rig.platform;
  await rig.group.propose(add("a"));
  await rig.platform.sleep(QUIET_MS);
  for (const peer of ["g/0", "g/1"]) {
    network.cut(peer, "g/2");
    network.cut("g/2", peer);
  }
  await rig.via(0).propose(add("b"));
}

/** Returns a client that runs `work` just before its first request to freeze an object. */
function beforeFreezing(rig: Rig, work: () => Promise<unknown>) {
  let started: Promise<unknown> | undefined;
  return rig.through(async (send, query) => {
    if (query.get("op") === "freeze") started ??= work();
    await started;
    return send();
  });
}

for (const [name, Class] of Object.entries({ V0, V1 })) {
  scenario(`${name} keeps the commands that the survivor lacks`, Class, async (rig, p) => {
    await leaveBehind(rig);
    const busy = rig.through(async (send, query) => {
      if (query.get("op") === "status") throw new Error("no route");
      return send();
    });
    for (const node of [0, 1]) rig.object(node).evict(); // before they take a snapshot
    await busy.recover(2);
    p.network.heal();
    await rig.expect(["a", "b"]);
  });

  scenario(`${name} refuses to discard a newer snapshot, unless told`, Class, async (rig, p) => {
    await leaveBehind(rig);
    await p.sleep(QUIET_MS);
    await assert.rejects(rig.group.recover(2), {
      code: "refused",
      message: /replica 0 may have/,
    });
    await assert.rejects(rig.group.recover(2, { lost: [0] }), {
      message: /replica 1 may have.*\{ lost: \[0, 1\] \}/,
    });
    assert.equal(await rig.group.propose(add("c")), 3);
    await rig.group.recover(2, { lost: [0, 1] });
    p.network.heal();
    await rig.expect(["a"]);
  });
}

for (const silentMs of [6000, 60_000])
  scenario(`replicas that are silent for ${silentMs} ms are not erased`, V1, async (rig, p) => {
    await leaveBehind(rig);
    const end = Date.now() + silentMs;
    const client = rig.through((send, query) =>
      Date.now() < end && query.get("to") !== "2"
        ? Promise.reject(new Error("no route"))
        : send(),
    );
    await assert.rejects(client.recover(2));
    p.network.heal();
    await rig.expect(["a", "b"]);
  });

scenario("a command that arrives after the first check is kept", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  await p.sleep(QUIET_MS);
  await beforeFreezing(rig, () => {
    for (const peer of ["g/0", "g/1"]) p.network.cut(peer, "g/2");
    return rig.via(0).propose(add("b"));
  }).recover(2);
  p.network.heal();
  await rig.expect(["a", "b"]);
});

scenario("a snapshot that appears after the first check is not erased", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  const client = beforeFreezing(rig, async () => {
    for (const peer of ["g/0", "g/1"]) p.network.cut(peer, "g/2");
    await rig.via(0).propose(add("b"));
    await p.sleep(6000);
  });
  await assert.rejects(client.recover(2), { code: "refused", message: /replica 0 may have/ });
  p.network.heal();
  await rig.group.recover(0);
  await rig.expect(["a", "b"]);
});

scenario("the survivor's outdated vote loses to the chosen command", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  const leader = (await rig.group.status()).leader!;
  const peers = [0, 1, 2].filter((node) => node !== leader);
  for (const peer of peers) p.network.cut(`g/${leader}`, `g/${peer}`);
  for (const peer of peers) p.network.cut(`g/${peer}`, `g/${leader}`);
  const unanswered = rig.via(leader).propose(add("x"));
  const results: unknown[] = [];
  void unanswered.catch(() => undefined);
  for (const item of "bcd") results.push(await rig.via(peers[0]!).propose(add(item)));
  const client = rig.through((send, query) =>
    query.get("op") === "status" ? Promise.reject(new Error("no route")) : send(),
  );
  for (const peer of peers) rig.object(peer).evict();
  await client.recover(leader);
  p.network.heal();
  assert.deepEqual(results, [2, 3, 4]);
  assert.deepEqual((await rig.group.read<string[]>()).slice(0, 4), [..."abcd"]);
});

scenario("a lost replica need not answer, and cannot undo the recovery", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  p.network.isolate("g/0");
  await rig.group.propose(add("b"));
  rig.object(1).wipe();
  await assert.rejects(rig.group.recover(2), { name: "UnavailableError" });
  await rig.group.recover(2, { lost: [0] });
  await rig.group.propose(add("c"));
  p.network.heal();
  assert.match(await rig.problems(), /^replica 0: [^\n]*$/);
  await assert.rejects(rig.group.recover(0), { code: "refused" });
  await rig.group.recover(2, { lost: [0] });
  await rig.expect(["a", "b", "c"]);
});

scenario("a recovery with one reachable object stops nothing", V1, async (rig) => {
  await rig.group.propose(add("a"));
  await assert.rejects(rig.via(2).recover(2, { lost: [0, 1] }), /export\(\{ from: 2 \}\)/);
  for (const lost of [[2], [3], 0])
    await assert.rejects(rig.group.recover(2, { lost } as never), TypeError);
  await rig.expect(["a"]);
});

scenario("a replica whose state differs does not move", V1, async (rig) => {
  class Changed extends V1 {
    override apply(command: Command, time: number, version: number) {
      return super.apply({ ...command, value: "changed" }, time, version);
    }
  }
  rig.deploy(Changed, [0, 1]);
  await rig.group.propose(add("a"));
  await assert.rejects(rig.group.move(2, "oc"), { code: "refused" });
  assert.deepEqual(JSON.parse(await rig.group.export({ from: 2 })).state, ["a"]);
});

for (const [name, Class] of Object.entries({ V0, V1 }))
  scenario(`${name} recovers from any replica of a healthy group`, Class, async (rig, p) => {
    p.network.latencyMs = (from, to) =>
      `${from}${to}`.includes("caller") ? 0 : p.random.below(40);
    await rig.group.propose(add("a"));
    await rig.underLoad(async () => {
      for (let i = 0; i < 30; i++) {
        await p.sleep(300);
        await rig.group.recover(i % 3);
      }
    });
  });
