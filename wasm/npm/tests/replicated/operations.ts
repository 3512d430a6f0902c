// Tests the calls that operate a group, also with a crash after each of their requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type GroupClient, group } from "@synodlab/synod";
import { add, NODES, QUIET_MS, type Rig, run, SOAK, scenario, V0, V1, V2 } from "./fixtures";

scenario("status names the replica that is unreachable", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  p.network.isolate("g/1");
  await p.sleep(QUIET_MS);
  const { leader, version, problems, replicas } = await rig.group.status();
  assert.ok(leader === 0 || leader === 2);
  assert.equal(version, 1);
  assert.deepEqual(problems, ["replica 1: the request timed out"]);
  assert.deepEqual(
    replicas.map((r) => r.reachable),
    [true, false, true],
  );
});

for (const lost of NODES)
  scenario(`status is clean only once the new object ${lost} counts`, V1, async (rig, p) => {
    await rig.group.propose(add("a"));
    await p.sleep(QUIET_MS);
    rig.object(lost).wipe();
    // On slow links, the change of voters takes longer than a call.
    const { bytesPerMs } = p.network;
    p.network.bytesPerMs = 5;
    assert.notEqual(await rig.problems(), "");
    p.network.bytesPerMs = bytesPerMs;
    for (let calls = 0; await rig.problems(); calls++) assert.ok(calls < 20);

    rig.deploy(V1);
    rig.object((lost + 1) % NODES.length).wipe();
    assert.equal(await rig.group.propose(add("b")), 2);
  });

scenario("a backup carries the state, timers and keys into a new group", V1, async (rig, p) => {
  const items = [new Map([[1n, new Date(1)]]), "😀".repeat(15_000), "€".repeat(21_000)];
  for (const [i, item] of items.entries()) await rig.group.propose(add(item), { key: `${i}` });
  await rig.group.propose({ op: "later", value: "late", inMs: 60_000 });
  const backup = await rig.group.export();
  await assert.rejects(rig.group.import(backup), { code: "refused" });
  p.deploy(V2);
  const copy = group(p.namespace, "copy");
  for (const text of ["", "null", backup.slice(0, -9), backup.replace("€", "$")])
    await assert.rejects(copy.import(text), TypeError);
  await copy.import(
    `\ufeff${JSON.stringify(JSON.parse(backup), null, 1).replaceAll("\n", "\r\n")}`,
  );
  assert.equal(await copy.propose(add(items[0]), { key: "0" }), 1);
  await p.sleep(70_000);
  assert.deepEqual(await copy.read(), [...items, "late"]);
  const newer = await copy.export();
  p.deploy(V1);
  await assert.rejects(group(p.namespace, "old").import(newer), { code: "outdated" });
});

for (const [name, Class] of Object.entries({ V0, V1 }))
  for (const survivor of SOAK ? NODES : [1])
    scenario(`${name} recovers from object ${survivor} alone`, Class, async (rig, p) => {
      await rig.group.propose(add("a"));
      await rig.fillLog();
      const [away, other] = NODES.filter((node) => node !== survivor) as [number, number];
      p.network.isolate(`g/${away}`);
      await rig.via(other).propose(add("b"));
      // The survivor has voted for "b", but has not stored that it is chosen.
      rig.object(survivor).evict();
      for (const node of [away, other]) rig.object(node).wipe();
      assert.deepEqual(JSON.parse(await rig.group.export({ from: survivor })).state, ["a", "b"]);
      await assert.rejects(rig.group.recover(survivor), { name: "UnavailableError" });
      p.network.heal();
      await rig.group.recover(survivor);
      await rig.expect(["a", "b"]);
      rig.object(survivor).wipe();
      await rig.group.propose(add("c"));
      await p.sleep(QUIET_MS);
      await rig.expect(["a", "b", "c"]);
    });

scenario("recovering a working group loses nothing", V1, async (rig) => {
  await rig.group.propose(add("a"));
  await rig.underLoad(async () => {
    for (const node of NODES) await rig.group.recover(node);
  });
});

scenario("all replicas move under load", V1, async (rig) => {
  const { failed } = await rig.underLoad(async () => {
    for (const node of NODES) await rig.group.move(node, "oc");
  });
  await rig.platform.sleep(QUIET_MS);
  await rig.group.move(0, "weur");
  assert.equal(failed, 0);
  const names = (await rig.group.status()).replicas.map((r) => r.object);
  assert.deepEqual(names, ["g/0.2.weur", "g/1.1.oc", "g/2.1.oc"]);
  assert.equal(rig.object("0.2.weur").locationHint, "weur");
  for (const old of [...NODES, "0.1.oc"])
    assert.deepEqual(rig.object(old).database.exec("SELECT last FROM synod_log"), []);
  await assert.rejects(rig.group.move(0, "mars"), TypeError);
});

scenario("an unreachable replica moves, and its old object retires", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  p.network.isolate("g/0");
  await p.sleep(QUIET_MS);
  await assert.rejects(rig.group.move(1, "oc"), { code: "refused" });
  await rig.group.move(0, "oc");
  assert.equal(await rig.problems(), "");
  p.network.isolate("g/1");
  await rig.group.propose(add("b"));
  p.network.heal();
  await p.sleep(QUIET_MS);
  await rig.expect(["a", "b"]);
  rig.object(0).wipe();
  await rig.expect(["a", "b"]);
});

scenario("only one of two simultaneous moves begins", V1, async (rig) => {
  await rig.group.propose(add("a"));
  const moves = await Promise.allSettled([rig.group.move(0, "oc"), rig.group.move(1, "oc")]);
  assert.equal(moves.filter(({ status }) => status === "fulfilled").length, 1);
  await rig.expect(["a"]);
});

scenario(
  "a client with cached replica locations finds a recreated group of the same name",
  V1,
  async (rig, p) => {
    for (const node of NODES) await rig.group.move(node, "oc");
    await rig.group.propose(add("a"));
    for (const object of p.objects()) object.wipe();
    await rig.group.propose(add("b"));
    await rig.expect(["b"]);
  },
);

interface Procedure {
  /** Prepares the group, and returns the operation. */
  prepare(rig: Rig): Promise<(client: GroupClient) => Promise<void>>;
  /** The lists that a read may return after the crash, if it succeeds. */
  between: unknown[][];
  after: unknown[];
}

const LARGE = "x".repeat(30_000);

const PROCEDURES: Record<string, Procedure> = {
  import: {
    async prepare({ platform }) {
      const source = group(platform.namespace, "source");
      await source.propose(add(LARGE));
      const backup = await source.export();
      return (client) => client.import(backup);
    },
    between: [[], [LARGE]],
    after: [LARGE],
  },
  destroy: {
    async prepare(rig) {
      await rig.group.propose(add("a"));
      await rig.group.propose({ op: "later", inMs: 1e6 });
      await rig.group.move(1, "oc");
      return async (client) => {
        await client.destroy();
        for (const { database, alarm } of NODES.map((node) => rig.object(node))) {
          assert.throws(() => database.exec("SELECT name FROM synod_facts"), /no such table/);
          assert.equal(alarm, undefined);
        }
      };
    },
    between: [["a"], []],
    after: [],
  },
  recover: {
    async prepare(rig) {
      await rig.via(1).propose(add("a"));
      for (const node of [0, 2]) rig.object(node).wipe();
      return (client) => client.recover(1);
    },
    between: [["a"]],
    after: ["a"],
  },
  move: {
    async prepare(rig) {
      await rig.group.propose(add("a"));
      return (client) => client.move(0, "oc");
    },
    between: [["a"]],
    after: ["a"],
  },
};

/** Crashes everything after some requests. Reports whether that interrupted the operation. */
async function interrupt(rig: Rig, procedure: Procedure, requests: number): Promise<boolean> {
  const operate = await procedure.prepare(rig);
  const sent: (() => Promise<unknown>)[] = [];
  const crashing = rig.through(async (send) => {
    if (sent.length === requests) throw new Error("the caller has crashed");
    if (sent.push(send) < requests) return send();
    await send();
    for (const object of rig.platform.objects()) object.evict();
    throw new Error("the caller has crashed");
  });
  await operate(crashing).catch((error) => assert.match(error.name, /Unavailable|GroupError/));
  const items = await rig.group.read().catch(() => undefined);
  if (items) assert.ok(procedure.between.map(String).includes(String(items)));
  await operate(rig.group);
  await rig.group.propose(add("next"));
  // Late copies of the first call's requests must do no harm.
  for (const send of sent) await send().catch(() => undefined);
  await rig.expect([...procedure.after, "next"]);
  return sent.length === requests;
}

for (const [name, procedure] of Object.entries(PROCEDURES))
  void test(`${name} can be repeated after a crash at each step`, async () => {
    let requests = 1;
    while (await run(V1, (rig) => interrupt(rig, procedure, requests))) requests += SOAK ? 1 : 6;
    assert.ok(requests > 3);
  });
