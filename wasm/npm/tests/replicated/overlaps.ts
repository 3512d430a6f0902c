// Tests operations that begin while another one is unfinished.

import assert from "node:assert/strict";
import { test } from "node:test";
import { add, NODES, QUIET_MS, type Rig, run, SOAK, scenario, V1, V2 } from "./fixtures";

/** Returns a client that runs `work` just before the first request that `matches`. */
function pausing(rig: Rig, matches: (op: string) => boolean, work: () => Promise<unknown>) {
  let started: Promise<unknown> | undefined;
  return rig.through(async (send, query) => {
    if (matches(query.get("op")!)) started ??= work();
    await started;
    return send();
  });
}

/** Lets replicas 0 and 1 acknowledge "b" and the move of replica 0, which then goes no further. */
async function beginMove(rig: Rig): Promise<void> {
  const { network } = rig.platform;
  let acknowledged: Promise<unknown> | undefined;
  const client = rig.through(async (send, query) => {
    const isMove = query.get("op") === "propose";
    if (!acknowledged && !isMove) return send();
    if (!acknowledged) for (const name of ["g/2", "g/0.1.oc"]) network.isolate(name);
    acknowledged ??= rig.via(0).propose(add("b"));
    await acknowledged;
    // If replica 2 has led, the election makes the first attempt too old, so let it be repeated.
    if (isMove && query.get("to") === "0" && !rig.fact(0, "paths")) return send();
    throw new Error("the caller has crashed");
  });
  void client.move(0, "oc").catch(() => undefined);
  for (let polls = 0; !rig.fact(0, "paths"); polls++) {
    assert.ok(polls < 300, "the move has not begun");
    await rig.platform.sleep(100);
  }
  rig.object(1).wipe();
  rig.object(2).evict(); // or its connections would deliver "b" after the repair
  network.heal();
}

for (const survivor of [0, 2])
  scenario(`recover(${survivor}) reads the old object of an unfinished move`, V1, async (rig) => {
    await rig.group.propose(add("a"));
    await rig.platform.sleep(QUIET_MS);
    await beginMove(rig);
    if (survivor === 0)
      assert.deepEqual(JSON.parse(await rig.group.export({ from: 0 })).state, ["a", "b"]);
    await rig.group.recover(survivor);
    assert.match(await rig.problems(), /call move\(0, "oc"\)/);
    await rig.group.move(0, "oc");
    await rig.expect(["a", "b"]);
  });

scenario("recover waits for the old object of an unfinished move", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  await p.sleep(QUIET_MS);
  await beginMove(rig);
  await rig.problems(); // replica 2 learns of the move
  p.network.isolate("g/0");
  await assert.rejects(rig.group.recover(2), { name: "UnavailableError" });
  await rig.group.recover(2, { lost: [0] });
  assert.deepEqual(await rig.group.read(), ["a"]);
});

scenario("recover needs no answer from the old object of a finished move", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  p.network.isolate("g/0");
  await rig.group.move(0, "oc");
  for (const node of NODES) await rig.group.recover(node);
  p.network.heal();
  for (const node of NODES) await rig.group.recover(node);
  await rig.expect(["a"]);
});

scenario("a move that begins during a recovery loses nothing", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  await p.sleep(QUIET_MS);
  const client = pausing(
    rig,
    (op) => op === "freeze",
    () => beginMove(rig),
  );
  await client.recover(2).catch(() => rig.group.recover(2));
  await rig.group.move(0, "oc");
  await rig.expect(["a", "b"]);
});

/** Replaces the group before one request of a move. Reports whether the move got that far. */
async function replaceDuringMove(rig: Rig, requests: number): Promise<boolean> {
  await rig.group.propose(add("a"));
  let [sent, proposed, begun] = [0, false, false];
  const replace = async () => {
    await rig.group.destroy();
    await rig.group.propose(add("b"));
  };
  const stalls = (op: string) => {
    // Until the move is in the log, a late request rightly moves a replica of the later group.
    proposed ||= op === "propose";
    begun ||= proposed && op !== "propose" && sent <= requests;
    return sent++ === requests;
  };
  const client = pausing(rig, stalls, replace);
  await client.move(0, "oc").catch(() => undefined);
  await rig.expect([sent > requests ? "b" : "a"]);
  if (begun && sent > requests) assert.equal(rig.fact(0, "paths"), undefined);
  return sent > requests;
}

void test("a move that stalls does not harm a later group of the same name", async () => {
  let requests = SOAK ? 0 : 6;
  while (await run(V1, (rig) => replaceDuringMove(rig, requests))) requests++;
  assert.ok(requests > 6);
});

scenario("destroy finds an object that a move has just created", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  let asked = 0;
  const move = () => rig.group.move(0, "oc");
  await pausing(rig, (op) => op === "disk" && ++asked > NODES.length, move).destroy();
  for (const { database } of p.objects())
    assert.throws(() => database.exec("SELECT name FROM synod_facts"), /no such table/);
});

scenario("a recovery does not raise the version for one object", V1, async (rig) => {
  await rig.group.propose(add("a"));
  rig.deploy(V2, [2]);
  await assert.rejects(rig.group.recover(2), { code: "refused", message: /version 2/ });
  rig.deploy(V1);
  await rig.expect(["a"]);
});

scenario("export does not read an old object that has missed its move", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  await p.sleep(QUIET_MS);
  p.network.isolate("g/0");
  await rig.group.move(0, "oc");
  await rig.group.propose(add("b"));
  await p.sleep(QUIET_MS);
  p.network.heal();
  assert.deepEqual(JSON.parse(await rig.group.export({ from: 0 })).state, ["a", "b"]);
});
