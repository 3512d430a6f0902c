// Tests that wrapping a deployed class does not hide the data of its plain objects.

import assert from "node:assert/strict";
import { group, listen, stub, toBackup } from "@synodlab/synod";
import { NODES, QUIET_MS, scenario } from "../replicated/fixtures";
import { client, STORE, type Store, via } from "./fixtures";

const HOUR_MS = 3_600_000;
const LIST_TABLES = "SELECT name FROM sqlite_master WHERE type = ?";
const HIDDEN = { code: "setup", message: /importPlainObject\(\).*import\(toBackup\(\[\]\)\)/ };

scenario("calls fail until the plain object's data is moved in", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  assert.match(await rig.problems(), HIDDEN.message);
  await assert.rejects(client(p).add(), HIDDEN);

  await rig.group.importPlainObject();
  await rig.group.importPlainObject();
  assert.equal(await client(p).add(), 8);
  await rig.group.importPlainObject();

  rig.object(1).wipe();
  assert.equal(await via(p, 1).add(), 9);
  assert.deepEqual([...p.object("g").keys], [["total", 7]]);
});

scenario("an empty import ignores the plain object's data", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  await rig.group.import(toBackup([]));
  assert.equal(await client(p).add(), 1);
  await assert.rejects(rig.group.importPlainObject(), /already has a state.* destroy\(\) first/);
});

scenario("the import of an empty plain object does nothing", STORE, async (rig, p) => {
  for (const total of [1, 2]) {
    await rig.group.importPlainObject();
    assert.equal(await client(p).add(), total);
  }
});

scenario("a restored group remembers that it has imported", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  await rig.group.importPlainObject();
  let total = await client(p).add();
  for (const replace of [true, false]) {
    const backup = await rig.group.export();
    if (!replace) await rig.group.destroy();
    await rig.group.import(backup, { replace });
    await rig.group.importPlainObject();
    assert.equal(await client(p).add(), ++total);
    await rig.group.importPlainObject();
  }
});

scenario("concurrent requests may each import before their call", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  const request = async (_: unknown, i: number) => {
    await p.sleep(50 * i);
    await rig.group.importPlainObject();
    await client(p).add();
  };
  await Promise.all(Array.from({ length: 20 }, request));
  assert.equal(await client(p).total(), 27);
});

scenario("the plain object's data is erased only after the import", STORE, async (rig, p) => {
  const plain = p.object("g");
  plain.keys.set("total", 7);
  plain.setAlarm(Date.now() + HOUR_MS);
  await assert.rejects(rig.group.erasePlainObject(), /import it first, or .*force/);

  await rig.group.importPlainObject();
  await rig.group.erasePlainObject();
  await rig.group.erasePlainObject();
  assert.deepEqual([plain.keys.size, plain.alarm], [0, undefined]);
  await rig.group.importPlainObject();
  await p.sleep(HOUR_MS + QUIET_MS);
  assert.equal(await client(p).total(), 8);
  await group(p.namespace, "unused").erasePlainObject();
});

for (const isImported of [true, false]) {
  const when = isImported ? "after the group's end" : "without an import";
  scenario(`the plain object's data can be erased by force ${when}`, STORE, async (rig, p) => {
    p.object("g").keys.set("total", 7);
    if (isImported) await rig.group.importPlainObject();
    await rig.group.destroy();
    await rig.group.erasePlainObject({ force: true });
    await rig.group.destroy();
    for (const { database, keys } of p.objects())
      assert.deepEqual([keys.size, database.exec(LIST_TABLES, "table")], [0, []]);
    assert.equal(await client(p).add(), 1);
  });
}

scenario("erasing a plain object spares the replica in it", STORE, async (rig, p) => {
  await client(p).add();
  rig.object(1).keys.set("total", 7);
  const disk = rig.fact(1, "disk");
  await group(p.namespace, "g/1").importPlainObject();
  await group(p.namespace, "g/1").erasePlainObject();
  assert.deepEqual([rig.object(1).keys.size, rig.fact(1, "disk")], [0, disk]);
  assert.equal(await stub<Store>(p.namespace, "g/1").total(), 7);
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

scenario("rows of SQL need SQLite for their import", STORE, async (rig, p) => {
  const { database } = p.object("g");
  database.exec("CREATE TABLE IF NOT EXISTS seats (seat TEXT)");
  database.exec("INSERT INTO seats VALUES (?)", "A1");
  await assert.rejects(client(p).add(), { code: "setup", message: /its SQL tables/ });
  await assert.rejects(rig.group.importPlainObject(), { code: "refused", message: /{ sqlite }/ });
});

scenario("each instance asks the plain object only once", STORE, async (_, p) => {
  const plain = p.object("g");
  await Promise.all([via(p, 0).add(), via(p, 0).add()]);
  assert.equal(plain.requests, 1);

  await p.sleep(QUIET_MS);
  for (const node of [...NODES, ...NODES])
    await Promise.all([via(p, node).add(), via(p, node).add()]);
  assert.equal(plain.requests, 4);
});

class Unwrapped {
  static requests = 0;
  static rings = 0;

  async fetch(): Promise<Response> {
    return new Response(String(++Unwrapped.requests));
  }

  async alarm(): Promise<void> {
    Unwrapped.rings++;
  }
}

scenario("the first call waits until the plain object can answer", STORE, async (rig, p) => {
  const store = client(p, { timeoutMs: 5000 });
  const plain = p.object("g");
  plain.code = Unwrapped;
  await assert.rejects(store.add(), /still runs unwrapped/);
  await assert.rejects(rig.group.importPlainObject(), /still runs unwrapped/);
  assert.equal(Unwrapped.requests, 0);
  p.deploy(STORE);
  p.network.isolate("g");
  await assert.rejects(store.add(), /the plain object is silent/);
  p.network.heal();
  assert.equal(await store.add(), 1);
});

scenario("an alarm that comes due is kept for a rollback", STORE, async (_, p) => {
  p.object("g").setAlarm(Date.now() + 1000);
  await p.sleep(HOUR_MS);
  assert.match(p.logs.join(), /alarm of the plain object g is due/);
  Unwrapped.rings = 0;
  p.deploy(Unwrapped);
  await p.sleep(HOUR_MS / 4);
  assert.equal(Unwrapped.rings, 1);

  // That run has used the alarm up.
  p.deploy(STORE);
  assert.equal(await client(p).total(), 0);
});

for (const [when, pauseMs] of Object.entries({ before: 0, after: HOUR_MS }))
  for (const isImported of [true, false]) {
    const fate = isImported ? "imported" : "given up";
    scenario(`an alarm stops if it is ${fate} ${when} its time`, STORE, async (rig, p) => {
      const plain = p.object("g");
      const alarm = Date.now() + 60_000;
      plain.setAlarm(alarm);
      await p.sleep(pauseMs);
      await (isImported ? rig.group.importPlainObject() : rig.group.import(toBackup([])));
      assert.equal(plain.alarm, pauseMs ? undefined : alarm);

      await p.sleep(2 * 60_000);
      assert.deepEqual([plain.alarm, await client(p).total()], [undefined, Number(isImported)]);
    });
  }

scenario("an alarm from after a rollback is kept again", STORE, async (rig, p) => {
  const plain = p.object("g");
  plain.keys.set("total", 7);
  await rig.group.importPlainObject();
  plain.keys.set("total", 8);
  plain.setAlarm(Date.now() + 1000);
  await p.sleep(HOUR_MS);

  await rig.group.destroy();
  await rig.group.importPlainObject();
  await p.sleep(QUIET_MS);
  assert.deepEqual([plain.alarm, await client(p).total()], [undefined, 9]);
});

scenario("an alarm that a group has taken over does not return", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  p.object("g").setAlarm(Date.now() + 60_000);
  await rig.group.importPlainObject();
  await p.sleep(2 * 60_000);
  await rig.group.destroy();
  await rig.group.importPlainObject();
  await p.sleep(QUIET_MS);
  assert.equal(await client(p).total(), 7);
});

scenario("an object is found by its ID, or by that text as a name", STORE, async (_, p) => {
  const idOf = (name: string) => String(p.namespace.idFromName(name));
  for (const object of ["a", idOf("b"), "c", idOf("c")]) p.object(object).keys.set("total", 7);
  for (const id of [idOf("a"), idOf("b")]) {
    const account = stub<Store>(p.namespace, id);
    await assert.rejects(account.add(), HIDDEN);
    await group(p.namespace, id).importPlainObject();
    assert.deepEqual([await account.add(), String(account.id), account.name], [8, id, id]);
  }
  await assert.rejects(stub<Store>(p.namespace, "a").add(), /first called by its ID; pass \d+:a/);
  await assert.rejects(group(p.namespace, idOf("c")).importPlainObject(), /both the object/);
});

scenario("the ID of a group does not open a second one", STORE, async (rig, p) => {
  await client(p).add();
  const id = String(client(p).id);
  assert.deepEqual([client(p).name, id], ["g", String(p.namespace.idFromName("g"))]);

  const other = group(p.namespace, id);
  const named = {
    code: "setup",
    message: /is the ID of a group that has a name; pass that name/,
  };
  await assert.rejects(stub<Store>(p.namespace, id).add(), named);
  await assert.rejects(other.import(toBackup([])), named);
  await assert.rejects(other.destroy(), named);
  await assert.rejects(listen(p.namespace, id, { headers: { get: () => "websocket" } }), named);
  assert.match((await other.status()).problems.join(), named.message);

  await rig.group.destroy();
  assert.deepEqual(p.object("g").database.exec(LIST_TABLES, "table"), []);
  assert.equal(await stub<Store>(p.namespace, id).add(), 1);
});

scenario("a group with a state does not need its plain object", STORE, async (rig, p) => {
  await via(p, 0).add();
  p.network.isolate("g");
  for (const node of NODES) assert.equal(await via(p, node, { timeoutMs: 2000 }).total(), 1);
  await rig.group.destroy();
});

for (const node of NODES)
  scenario(`no replica moves into the plain object g/${node}`, STORE, async (rig, p) => {
    const alarm = Date.now() + HOUR_MS;
    rig.object(node).setAlarm(alarm);
    p.object("g").keys.set("total", 7);
    const occupied = { code: "refused", message: new RegExp(`needs the object g/${node} for`) };
    await assert.rejects(client(p).wakeIn(1000), occupied);
    await assert.rejects(rig.group.importPlainObject(), occupied);
    await rig.group.destroy();
    await assert.rejects(client(p).add(), occupied);
    assert.equal(rig.object(node).alarm, alarm);

    // Each of the two remedies works.
    const id = String(p.namespace.idFromName("g"));
    await group(p.namespace, id).importPlainObject();
    assert.equal(await stub<Store>(p.namespace, id).add(), 8);
    await group(p.namespace, id).destroy();
    await group(p.namespace, `g/${node}`).importPlainObject();
    await group(p.namespace, `g/${node}`).erasePlainObject();
    await rig.group.importPlainObject();
    assert.equal(await client(p).add(), 8);
  });

scenario(
  "the writes of a stray alarm do not block a group's next start",
  STORE,
  async (rig, p) => {
    await client(p).wakeIn(HOUR_MS);
    rig.object(0).keys.set("rings", 1);
    await rig.group.destroy();
    assert.equal(await client(p).add(), 1);
  },
);

for (const setsAlarm of [false, true]) {
  const which = setsAlarm ? "a replica with an alarm" : "a replica";
  scenario(`${which} spares a plain object of the same name`, STORE, async (rig, p) => {
    const shared = rig.object(1);
    await client(p).total();
    p.deploy(Unwrapped);
    shared.keys.set("total", 7);
    shared.setAlarm(Date.now() + 60_000);
    p.deploy(STORE);
    await (setsAlarm ? client(p).wakeIn(1000) : client(p).add());
    await p.sleep(2 * 60_000);
    assert.equal(await client(p).total(), 1);
    await rig.group.destroy();
    assert.deepEqual([[...shared.keys], shared.alarm === undefined], [[["total", 7]], setsAlarm]);

    await group(p.namespace, "g/1").importPlainObject();
    await p.sleep(QUIET_MS);
    assert.deepEqual(
      [await stub<Store>(p.namespace, "g/1").total(), shared.alarm],
      [8, undefined],
    );
    assert.equal(await client(p).add(), 1);
  });
}
