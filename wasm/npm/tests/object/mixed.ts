// Tests groups of `replicate` whose objects run this package and the previous release side by side.

import assert from "node:assert/strict";
import * as current from "@synodlab/synod";
import * as previous from "synod-previous";
import { type Platform, preload } from "../../src/testing/platform";
import { NODES, QUIET_MS, scenario } from "../replicated/fixtures";
import { client, Store, via } from "./fixtures";

await preload(previous.Replica);

class Shop extends Store {
  fetch(): Response {
    return new Response(String(this.add()));
  }
}
const OLD = previous.replicate(Shop);
const NEW = current.replicate(Shop);
const MINUTE = 60_000;

async function book(release: typeof current, p: Platform, key: string): Promise<string> {
  const shop = release.stub<Shop>(p.namespace, "g", { key });
  return (await shop.fetch("https://shop", { headers: { "CF-Ray": "same" } })).text();
}

scenario("a request's key lasts through an upgrade and a rollback", OLD, async (_, p) => {
  assert.equal(await book(previous, p, "old"), "1");
  p.deploy(NEW);
  assert.deepEqual([await book(current, p, "old"), await book(current, p, "new")], ["1", "2"]);
  p.deploy(OLD);
  await assert.rejects(book(previous, p, "new"), /used for another command/);
  assert.deepEqual([await book(previous, p, "old"), await client(p).total()], ["1", 2]);
});

for (const [name, [replicas, plain]] of Object.entries({ old: [NEW, OLD], new: [OLD, NEW] })) {
  scenario(
    `a group can start beside a plain object with the ${name} package`,
    replicas!,
    async (rig, p) => {
      for (const name of ["g", "empty"]) p.object(name).code = plain!;
      p.object("g").keys.set("total", 7);
      await assert.rejects(client(p).add(), /importPlainObject/);
      await (name === "old" ? rig.group : previous.group(p.namespace, "g")).importPlainObject();
      assert.equal(await client(p).add(), 8);
      assert.equal(await current.stub<Store>(p.namespace, "empty").add(), 1);
    },
  );
}

scenario("an alarm that either package has kept is imported by the other", OLD, async (_, p) => {
  for (const [name, first, second] of [
    ["a", OLD, NEW],
    ["b", NEW, OLD],
  ] as const) {
    p.deploy(first);
    p.object(name).setAlarm(Date.now() + 1000);
    await p.sleep(MINUTE);
    p.deploy(second);
    await (second === NEW ? current : previous).group(p.namespace, name).importPlainObject();
    await p.sleep(MINUTE);
    assert.equal(await current.stub<Store>(p.namespace, name).total(), 1);
  }
});

scenario("an old group moves out once the deploy has finished", OLD, async (rig, p) => {
  await client(p).add();
  p.deploy(NEW);
  rig.deploy(OLD, [2]);
  await assert.rejects(rig.group.moveOut(), /replica 2 runs package 0.14/);
  p.deploy(NEW);
  await rig.group.moveOut();
  assert.deepEqual([...p.object("g").keys], [["total", 1]]);
});

scenario("an old group cannot overwrite what another has moved out", OLD, async (rig, p) => {
  const id = String(p.namespace.idFromName("g"));
  await client(p).add();
  await current.stub<Store>(p.namespace, id).total();
  p.deploy(NEW);
  await rig.group.moveOut();
  await assert.rejects(current.group(p.namespace, id).moveOut(), /has changed since/);
  assert.deepEqual([...p.object("g").keys], [["total", 1]]);
});

scenario("the old package restores a backup of an imported group", NEW, async (rig, p) => {
  p.object("g").keys.set("total", 7);
  await rig.group.importPlainObject();
  const backup = await rig.group.export();
  p.deploy(OLD);
  await previous.group(p.namespace, "copy").import(backup);
  assert.equal(await previous.stub<Store>(p.namespace, "copy").total(), 7);
});

scenario("old groups keep their addresses, and their IDs open no others", OLD, async (_, p) => {
  const idOf = (name: string) => String(p.namespace.idFromName(name));
  const add = (name: string) => current.stub<Store>(p.namespace, name).add();
  for (const name of ["a", "b", idOf("b")]) await add(name);
  p.deploy(NEW);
  for (const name of ["a", "b", idOf("b")]) assert.equal(await add(name), 2);
  await assert.rejects(add(idOf("a")), /is the ID of a group/);
  await current.group(p.namespace, idOf("b")).destroy();

  p.deploy(OLD);
  for (const name of ["a", "b"]) assert.equal(await add(name), 3);
});

scenario("deletions go on while objects are upgraded and rolled back", OLD, async (rig, p) => {
  await client(p).fill("ballast", 5, "x", 100_000);
  let total = 0;
  for (const code of [NEW, OLD])
    for (const node of NODES) {
      const secret = `secret ${total}.`;
      await client(p).put("secret", secret);
      await client(p).get("secret");
      await p.sleep(QUIET_MS);
      await client(p).delete("secret");
      rig.deploy(code, [node]);
      assert.equal(await via(p, node).add(), ++total);
      assert.equal(await rig.problems(), "");

      await p.sleep(30 * MINUTE);
      const isUpgraded = NODES.every((node) => rig.object(node).code === NEW);
      if (isUpgraded) assert.ok(!rig.object(node).database.holds(secret));
    }
  assert.ok(NODES.every((node) => rig.object(node).alarm === undefined));
  assert.deepEqual(p.logs, []);
});
