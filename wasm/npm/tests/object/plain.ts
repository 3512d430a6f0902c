// Tests that wrapping a deployed class does not hide the data of its plain objects.

import assert from "node:assert/strict";
import { toBackup } from "@synodlab/synod";
import { NODES, QUIET_MS, scenario } from "../replicated/fixtures";
import { client, STORE, via } from "./fixtures";

const HIDDEN = { code: "setup", message: /importPlainObject\(\).*import\(toBackup\(\[\]\)\)/ };

scenario("calls fail until the plain object's data is moved in", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  await rig.group.status();
  await assert.rejects(client(p).add(), HIDDEN);

  await rig.group.importPlainObject();
  await rig.group.importPlainObject();
  assert.equal(await client(p).add(), 8);
  await assert.rejects(rig.group.importPlainObject(), /already has a state/);

  rig.object(1).wipe();
  assert.equal(await via(p, 1).add(), 9);
  assert.deepEqual([...p.object("g").keys], [["total", 7]]);
});

scenario("an empty import ignores the plain object's data", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  await rig.group.import(toBackup([]));
  assert.equal(await client(p).add(), 1);
});

for (const [when, pauseMs] of Object.entries({ later: 0, "since the deploy": QUIET_MS })) {
  scenario(`an alarm that is due ${when} moves in too`, STORE, async (rig, p) => {
    p.object("g").setAlarm(Date.now() + 10_000);
    await p.sleep(pauseMs);
    await assert.rejects(client(p).total(), HIDDEN);
    await rig.group.importPlainObject();
    await p.sleep(QUIET_MS);
    assert.equal(await client(p).total(), 1);
  });
}

scenario("rows of SQL can only be ignored", STORE, async (rig, p) => {
  const { database } = p.object("g");
  database.exec("CREATE TABLE IF NOT EXISTS seats (seat TEXT)");
  database.exec("INSERT INTO seats VALUES (?)", "A1");
  await assert.rejects(client(p).add(), { code: "setup", message: /cannot hold its SQL tables/ });
  await assert.rejects(rig.group.importPlainObject(), { code: "refused", message: /SQL tables/ });
});

scenario(
  "a new group looks once at its plain object, and stores nothing",
  STORE,
  async (rig, p) => {
    await assert.rejects(rig.group.importPlainObject(), /it has no data/);
    const plain = p.object("g");
    plain.requests = 0;
    await Promise.all([via(p, 0).add(), via(p, 0).add()]);
    await p.sleep(QUIET_MS);
    for (const node of NODES) await via(p, node).add();
    assert.deepEqual([plain.requests, plain.database.changes], [1, 0]);
  },
);

class Unwrapped {
  async fetch(): Promise<Response> {
    return new Response("{}");
  }
}

scenario("the first call waits until the plain object can answer", STORE, async (_, p) => {
  const store = client(p, { timeoutMs: 5000 });
  const plain = p.object("g");
  plain.code = Unwrapped;
  await assert.rejects(store.add(), /still runs unwrapped/);
  p.deploy(STORE);
  p.network.isolate("g");
  await assert.rejects(store.add(), /the plain object is silent/);
  p.network.heal();
  assert.equal(await store.add(), 1);
});
