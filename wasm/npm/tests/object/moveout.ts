// Tests that a group hands its state back to its plain object, whenever it is interrupted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { group, replicate, stub, toBackup } from "@synodlab/synod";
import type { Platform } from "../../src/testing/platform";
import { NODES, QUIET_MS, type Rig, run, scenario, V1 } from "../replicated/fixtures";
import { client, STORE, Store } from "./fixtures";

const HOUR_MS = 3_600_000;
const MOVED_OUT = { code: "refused", message: /has moved out; deploy the unwrapped class/ };

function assertIsGone(rig: Rig): void {
  for (const { database, alarm } of NODES.map((node) => rig.object(node))) {
    assert.throws(() => database.exec("SELECT name FROM synod_facts"), /no such table/);
    assert.equal(alarm, undefined);
  }
}

/** Imports a plain object, changes all of its data, and returns the time of the group's alarm. */
async function moveIn(rig: Rig, p: Platform): Promise<number> {
  p.object("g").keys.set("total", 7).set("deleted", true);
  p.object("g").setAlarm(Date.now() + 2 * HOUR_MS);
  await rig.group.importPlainObject();
  await client(p).add();
  await client(p).delete("deleted");
  await client(p).wakeIn(HOUR_MS);
  return JSON.parse(await rig.group.export()).state.alarm.at;
}

scenario("a group moves out with its keys and its alarm, and in again", STORE, async (rig, p) => {
  const plain = p.object("g");
  const alarm = await moveIn(rig, p);
  for (let attempt = 0; attempt < 2; attempt++) {
    await rig.group.moveOut();
    assert.deepEqual([[...plain.keys], plain.alarm], [[["total", 8]], alarm]);
    assertIsGone(rig);
  }
  await assert.rejects(client(p).add(), MOVED_OUT);
  assert.match(await rig.problems(), MOVED_OUT.message);

  await p.sleep(2 * HOUR_MS);
  await rig.group.importPlainObject();
  await p.sleep(QUIET_MS);
  assert.equal(await client(p).total(), 9);
});

const EMPTY_GROUPS: Record<string, (rig: Rig) => Promise<unknown>> = {
  "was never used": async () => undefined,
  "has only been examined": (rig) => rig.group.status(),
  "has only been read": (rig) => client(rig.platform).total(),
};

for (const [past, use] of Object.entries(EMPTY_GROUPS))
  scenario(
    `a group that ${past} takes no calls after it has moved out`,
    STORE,
    async (rig, p) => {
      await use(rig);
      await rig.group.moveOut();
      await assert.rejects(client(p).add(), MOVED_OUT);
      await rig.group.importPlainObject();
      assert.equal(await client(p).add(), 1);
    },
  );

scenario("a later deploy begins a new move in", STORE, async (rig, p) => {
  await client(p).add();
  await rig.group.moveOut();
  p.deploy(replicate(Store));
  await assert.rejects(client(p).add(), { code: "setup" });
});

scenario("moving out leaves an object alone that was never imported", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  await rig.group.moveOut();
  await assert.rejects(client(p).add(), MOVED_OUT);
  await rig.group.moveOut();
  assert.deepEqual([...p.object("g").keys], [["total", 7]]);
  assertIsGone(rig);
});

scenario("moving out does not overwrite the unwrapped class's writes", STORE, async (rig, p) => {
  await moveIn(rig, p);
  p.object("g").keys.set("total", 20);
  await assert.rejects(rig.group.moveOut(), /has changed since/);
  assert.equal(p.object("g").keys.get("total"), 20);

  await rig.group.erasePlainObject({ force: true });
  await rig.group.moveOut();
  assert.equal(p.object("g").keys.get("total"), 8);
});

scenario("a group goes on if its plain object cannot take it", STORE, async (rig, p) => {
  const [page, pageClient] = [group(p.namespace, "g/1"), stub<Store>(p.namespace, "g/1")];
  await client(p).add();
  await pageClient.add();
  await assert.rejects(page.moveOut(), /move the group NAME out before/);
  assert.equal(await pageClient.add(), 2);

  for (let attempt = 0; attempt < 2; attempt++) {
    await rig.group.moveOut();
    await page.moveOut();
    assert.deepEqual([p.object("g").keys.get("total"), rig.object(1).keys.get("total")], [1, 2]);
  }
});

scenario("the data returns to the object that an ID has led to", STORE, async (_, p) => {
  const idOf = (name: string) => String(p.namespace.idFromName(name));
  for (const [id, object] of [
    [idOf("a"), "a"],
    [idOf("b"), idOf("b")],
  ] as const) {
    p.object(object).keys.set("total", 7);
    await group(p.namespace, id).importPlainObject();
    await group(p.namespace, id).erasePlainObject();
    await stub<Store>(p.namespace, id).add();
    await group(p.namespace, id).moveOut();
    assert.equal(p.object(object).keys.get("total"), 8);
  }

  await client(p).add();
  await assert.rejects(group(p.namespace, idOf("g")).moveOut(), /is the ID of a group/);
});

scenario(
  "an import that is in flight does not bring the old copy back",
  STORE,
  async (rig, p) => {
    await moveIn(rig, p);
    const delayed = rig.through(async (send) => {
      await moving;
      return send();
    });
    const moving = p.sleep(100).then(() => rig.group.moveOut());
    await assert.rejects(delayed.importPlainObject(), MOVED_OUT);

    await rig.group.destroy();
    await rig.group.moveOut();
    assert.deepEqual([...p.object("g").keys], [["total", 8]]);
  },
);

scenario("an unfinished recovery does not let moving out stop a group", STORE, async (rig, p) => {
  await client(p).add();
  p.network.isolate("g/0");
  await rig.group.recover(2, { lost: [0] });
  p.network.heal();
  await assert.rejects(rig.group.moveOut(), /repeat that call of recover/);
  await client(p).add();

  await rig.group.recover(2, { lost: [0] });
  await rig.group.moveOut();
  assert.deepEqual([...p.object("g").keys], [["total", 2]]);
});

scenario(
  "an alarm is kept in an object that has just lost its replica",
  STORE,
  async (rig, p) => {
    await client(p).add();
    await stub<Store>(p.namespace, "g/1").wakeIn(3000);
    await rig.group.moveOut();
    await group(p.namespace, "g/1").moveOut();
    await p.sleep(QUIET_MS);
    assert.notEqual(rig.object(1).alarm, undefined);
  },
);

scenario("data that was too large to import is not overwritten", STORE, async (rig, p) => {
  for (let i = 0; i < 11; i++) p.object("g").keys.set(`old ${i}`, "x".repeat(1 << 20));
  await rig.group.import(toBackup([]));
  await client(p).add();
  await assert.rejects(rig.group.moveOut(), /call erasePlainObject\(\) first/);
  await rig.group.erasePlainObject();
  await rig.group.moveOut();
  assert.deepEqual([...p.object("g").keys], [["total", 1]]);
});

scenario("only a wrapped class can move out", V1, async (rig) => {
  await assert.rejects(rig.group.moveOut(), /moveOut\(\) is for a class that comes from/);
});

for (let seed = 1; seed <= 10; seed++)
  scenario(`no acknowledged write stays behind, in run ${seed}`, STORE, async (rig, p) => {
    p.network.latencyMs = () => p.random.below(8 * seed);
    await client(p).add();
    if (seed % 2) await rig.group.move(seed % 3, "oc");
    const acknowledged: string[] = [];
    const write = async (_: unknown, writer: number) => {
      for (let n = 0; ; n++) {
        await client(p).put(`${writer}.${n}`, true);
        acknowledged.push(`${writer}.${n}`);
      }
    };
    const writers = Promise.allSettled(Array.from({ length: 4 }, write));

    await p.sleep(1000 + p.random.below(200));
    await Promise.all([rig.group.moveOut(), writers]);
    assert.ok(acknowledged.length > 4);
    for (const key of acknowledged) assert.ok(p.object("g").keys.has(key), key);
  });

/** Crashes everything after some requests. Reports whether that interrupted the move. */
async function interrupt(rig: Rig, requests: number): Promise<boolean> {
  const p = rig.platform;
  const alarm = await moveIn(rig, p);
  const sent: (() => Promise<unknown>)[] = [];
  const crashing = rig.through(async (send) => {
    if (sent.length === requests) throw new Error("the caller has crashed");
    if (sent.push(send) < requests) return send();
    await send();
    for (const object of p.objects()) object.evict();
    throw new Error("the caller has crashed");
  });
  await crashing.moveOut().catch((error) => assert.match(error.name, /Unavailable/));

  const total = await client(p)
    .add()
    .catch(() => 8);
  await rig.group.moveOut();
  assert.deepEqual([[...p.object("g").keys], p.object("g").alarm], [[["total", total]], alarm]);
  assertIsGone(rig);

  // Late copies of the first call's requests must do no harm.
  await rig.group.importPlainObject();
  await client(p).add();
  for (const send of sent) await send().catch(() => undefined);
  assert.equal(await client(p).total(), total + 1);
  return sent.length === requests;
}

void test("moveOut can be repeated after a crash at each step", async () => {
  let requests = 1;
  while (await run(STORE, (rig) => interrupt(rig, requests))) requests++;
  assert.ok(requests > 20);
});
