// Tests a rollback to the unwrapped class while groups remain, and wrapping that class again.

import assert from "node:assert/strict";
import { group, replicate, stub, toBackup } from "@synodlab/synod";
import type { SimulatedObject } from "../../src/testing/object";
import type { Platform } from "../../src/testing/platform";
import { NODES, QUIET_MS, type Rig, scenario } from "../replicated/fixtures";
import { client, STORE, Store, via } from "./fixtures";

const MINUTE = 60_000;
const CHANGED = { code: "setup", message: /has changed since.*destroy\(\).*erasePlainObject/ };

/** The usual way in which a plain object ends its life. */
class Expiring {
  constructor(private ctx: { storage: { deleteAll(): Promise<void> } }) {}

  alarm(): Promise<void> {
    return this.ctx.storage.deleteAll();
  }
}

function withAlarm(rig: Rig): number[] {
  return NODES.filter((node) => rig.object(node).alarm !== undefined);
}

const ALARMS: Record<string, (p: Platform) => Promise<unknown>> = {
  "the class's alarm": (p) => client(p).wakeIn(10 * MINUTE),
  "a cleanup": async (p) => {
    await client(p).hold("A1");
    await client(p).delete("A1");
  },
};

for (const [cause, setAlarm] of Object.entries(ALARMS))
  for (const [when, pauseMs] of Object.entries({ awake: 1000, asleep: QUIET_MS })) {
    scenario(
      `a rollback spares the data of a group ${when} with ${cause}`,
      STORE,
      async (rig, p) => {
        await client(p).add();
        await setAlarm(p);
        await p.sleep(pauseMs);
        assert.deepEqual(withAlarm(rig), [0, 1]);

        p.deploy(Expiring);
        await p.sleep(30 * MINUTE);
        p.deploy(STORE);
        await assert.rejects(client(p).total(), /check status\(\)/);
        assert.match(await rig.problems(), /call recover\(node\)/);
        await rig.group.recover(2);
        assert.equal(await client(p).total(), cause === "a cleanup" ? 1 : 2);
      },
    );
  }

scenario(
  "an alarm that each call postpones never reaches the third replica",
  STORE,
  async (rig, p) => {
    await client(p).wakeIn(MINUTE);
    await p.sleep(1000);
    for (const pauseMs of [0, 100, 1000, QUIET_MS])
      for (const node of NODES) {
        await via(p, node).wakeIn(MINUTE);
        assert.deepEqual(withAlarm(rig), [0, 1]);
        await p.sleep(pauseMs);
      }
  },
);

for (const absent of [0, 1]) {
  scenario(
    `the third replica sets an alarm that replica ${absent} has missed`,
    STORE,
    async (rig, p) => {
      await client(p).wakeIn(10 * MINUTE);
      await p.sleep(QUIET_MS);
      p.network.isolate(`g/${absent}`);
      await client(p).wakeIn(MINUTE);
      await p.sleep(QUIET_MS);

      p.network.heal();
      p.network.isolate(`g/${1 - absent}`);
      await p.sleep(MINUTE);
      assert.ok(rig.object(2).database.holds("total"));
    },
  );
}

/** The writes of the unwrapped class, and the total of the plain object afterwards. */
const CHANGES: Record<string, [(plain: SimulatedObject) => unknown, number]> = {
  "a new value": [({ keys }) => keys.set("total", 20), 20],
  "a deleted key": [({ keys }) => keys.clear(), 0],
  "another alarm": [(plain) => plain.setAlarm(Date.now() + 90 * MINUTE), 7],
  "a deleted alarm": [(plain) => plain.setAlarm(undefined), 7],
  "deleteAll and a new value": [
    (plain) => {
      plain.wipe();
      plain.keys.set("total", 20);
    },
    20,
  ],
};

for (const [change, [write, plainTotal]] of Object.entries(CHANGES))
  for (const side of ["group", "plain object"]) {
    scenario(`after ${change}, calls fail until the ${side} is chosen`, STORE, async (rig, p) => {
      const plain = p.object("g");
      plain.keys.set("total", 7);
      plain.setAlarm(Date.now() + 60 * MINUTE);
      await rig.group.importPlainObject();
      await client(p).add();
      p.deploy(Expiring);
      write(plain);
      p.deploy(STORE);

      await assert.rejects(client(p).add(), CHANGED);
      await assert.rejects(rig.group.erasePlainObject(), CHANGED);
      assert.match(await rig.problems(), CHANGED.message);
      await rig.group.export();
      if (side === "group") {
        await rig.group.erasePlainObject({ force: true });
      } else {
        await rig.group.destroy();
        await rig.group.importPlainObject();
      }
      for (const node of NODES)
        assert.equal(await via(p, node).total(), side === "group" ? 8 : plainTotal);
      assert.equal(await rig.problems(), "");
    });
  }

scenario("a rollback without a write needs no step", STORE, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  p.object("g").setAlarm(Date.now() + MINUTE);
  await rig.group.importPlainObject();
  for (const total of [7, 8]) {
    p.deploy(Expiring);
    p.deploy(STORE);
    assert.equal(await client(p).total(), total);
    await p.sleep(2 * MINUTE);
  }
});

scenario("a change of a row counts too", STORE, async (rig, p) => {
  const plain = p.object("g");
  plain.database.exec("CREATE TABLE IF NOT EXISTS seats (seat TEXT, owner TEXT)");
  plain.database.exec("INSERT INTO seats VALUES (?, ?)", "A1", "alice");
  await rig.group.import(toBackup([]));
  p.deploy(Expiring);
  plain.database.exec("REPLACE INTO seats VALUES (?, ?)", "A1", "bob");
  p.deploy(STORE);
  await assert.rejects(client(p).add(), CHANGED);
});

scenario("a change is noticed after many rows with a long text form", STORE, async (rig, p) => {
  const { database } = p.object("g");
  const table = "t".repeat(1000);
  const insert = (id: number) => database.exec(`INSERT INTO ${table} VALUES (?)`, id);
  database.exec(`CREATE TABLE IF NOT EXISTS ${table} (id INTEGER)`);
  for (let id = 0; id < 11_000; id++) insert(id);
  await rig.group.import(toBackup([]));
  p.deploy(Expiring);
  insert(11_000);
  p.deploy(STORE);
  await assert.rejects(client(p).add(), CHANGED);
});

scenario("a group waits while its plain object runs unwrapped", STORE, async (_, p) => {
  await client(p).add();
  p.deploy(STORE);
  p.object("g").code = Expiring;
  await assert.rejects(client(p).add(), /still runs unwrapped/);
});

scenario(
  "a change is reported only after the recovery, although the record is gone",
  STORE,
  async (rig, p) => {
    const plain = p.object("g");
    plain.keys.set("total", 7);
    plain.setAlarm(Date.now() + MINUTE);
    await rig.group.importPlainObject();
    await p.sleep(QUIET_MS);
    p.deploy(Expiring);
    await p.sleep(2 * MINUTE);
    plain.keys.set("total", 20);

    p.deploy(STORE);
    await assert.rejects(client(p).total(), /check status\(\)/);
    await rig.group.recover(2);
    for (const node of NODES) await assert.rejects(via(p, node).total(), /has changed since/);
  },
);

scenario("an alarm is kept while its changed object awaits an import", STORE, async (rig, p) => {
  const plain = p.object("g");
  plain.setAlarm(Date.now() + MINUTE);
  await rig.group.importPlainObject();
  p.deploy(Expiring);
  plain.keys.set("total", 20);
  p.deploy(STORE);
  await p.sleep(2 * MINUTE);

  await rig.group.destroy();
  await rig.group.importPlainObject();
  await p.sleep(QUIET_MS);
  assert.equal(await client(p).total(), 21);
});

scenario("a group stays stopped if its ID has started another one", STORE, async (rig, p) => {
  await client(p).add();
  p.deploy(Expiring);
  p.object("g").wipe();
  p.deploy(STORE);

  const id = String(client(p).id);
  const byId = stub<Store>(p.namespace, id);
  assert.equal(await byId.total(), 0);
  await assert.rejects(client(p).total(), CHANGED);
  await assert.rejects(rig.group.erasePlainObject(), CHANGED);

  await rig.group.erasePlainObject({ force: true });
  await p.sleep(QUIET_MS);
  await assert.rejects(byId.total(), CHANGED);
  await group(p.namespace, id).destroy();
  await assert.rejects(byId.total(), /is the ID of a group/);
  assert.equal(await client(p).total(), 1);
});

class Booting extends Store {
  constructor(...args: ConstructorParameters<typeof Store>) {
    super(...args);
    this.add();
  }

  dump(): string {
    return "x".repeat(3 << 20);
  }
}

scenario(
  "a large dump can follow a constructor that writes",
  replicate(Booting),
  async (_, p) => {
    const store = client<Booting>(p, { timeoutMs: 30_000 });
    await assert.rejects(store.dump(), /writes, if only in the constructor/);
    await store.total();
    assert.equal((await store.dump()).length, 3 << 20);
  },
);

for (const isRenewed of [true, false]) {
  const change = isRenewed ? "renewed" : "deleted";
  scenario(`a replica's object imports an alarm that was ${change}`, STORE, async (rig, p) => {
    const shared = rig.object(1);
    await client(p).add();
    shared.keys.set("total", 7);
    shared.setAlarm(Date.now() + MINUTE);
    await p.sleep(QUIET_MS);
    await client(p).add();
    p.deploy(Expiring);
    shared.setAlarm(isRenewed ? Date.now() + 60 * MINUTE : undefined);
    p.deploy(STORE);

    await client(p).wakeIn(MINUTE);
    await p.sleep(QUIET_MS);
    await group(p.namespace, "g/1").importPlainObject();
    for (const [pauseMs, total] of [
      [2 * MINUTE, 7],
      [60 * MINUTE, isRenewed ? 8 : 7],
    ]) {
      await p.sleep(pauseMs!);
      assert.equal(await stub<Store>(p.namespace, "g/1").total(), total);
    }
  });
}
