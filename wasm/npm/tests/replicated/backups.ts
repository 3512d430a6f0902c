// Tests backups together with deploys, timers and tools that rewrite JSON.

import assert from "node:assert/strict";
import { group } from "@synodlab/synod";
import {
  add,
  type Command,
  Listing1,
  Listing2,
  NODES,
  QUIET_MS,
  type Rig,
  SOAK,
  scenario,
  V1,
  V2,
} from "./fixtures";

async function backupAfter({ platform }: Rig, command: Command): Promise<string> {
  const source = group(platform.namespace, "source");
  await source.propose(command);
  return source.export();
}

class ForgetsOldForm extends V2 {
  override restore(saved: unknown, version?: number): void {
    if (version !== 2) throw new Error("unknown form");
    super.restore(saved);
  }
}

scenario("an import survives a class that cannot restore it", V1, async (rig, p) => {
  await rig.group.import(await backupAfter(rig, add("a")));
  await p.sleep(QUIET_MS);
  rig.deploy(ForgetsOldForm);
  await assert.rejects(rig.group.read(), { code: "state", message: /restore failed/ });
  assert.match(await rig.problems(), /unknown form/);
  rig.deploy(V1);
  await rig.expect(["a"]);
});

scenario("a refused import stays refused after a deploy", V1, async (rig) => {
  const backup = await backupAfter(rig, add("a"));
  rig.deploy(ForgetsOldForm);
  await assert.rejects(rig.group.import(backup), { code: "refused", message: /unknown form/ });
  await rig.group.propose(add("b"));
  rig.deploy(V2);
  await rig.expect(["b"]);
});

scenario("an import can be repeated after one of its timers has run", V1, async (rig, p) => {
  const backup = await backupAfter(rig, { op: "later", value: "a", inMs: 5000 });
  await rig.group.import(backup);
  await p.sleep(QUIET_MS);
  await rig.group.import(backup);
  await rig.expect(["a"]);
});

scenario("a reordered backup cannot swap shared objects", V1, async (rig) => {
  const [alice, bob] = [{ name: "alice" }, { name: "bob" }];
  const text = await backupAfter(rig, add({ bob, alice, owner: bob }));
  const sorted = JSON.parse(text);
  sorted.state[0] = { alice, bob, owner: sorted.state[0].owner };
  await assert.rejects(rig.group.import(JSON.stringify(sorted)), /checksum/);
  await rig.group.import(text);
  await rig.expect([{ bob, alice, owner: bob }]);
});

class Clock extends V1 {
  override apply(command: Command, time: number, version: number) {
    const value = command.op === "add" ? time : command.value;
    super.apply({ ...command, value }, time, version);
    return time;
  }
}

scenario("an overdue timer in a backup runs at its own time", Clock, async (rig, p) => {
  const source = group(p.namespace, "source");
  const time = await source.propose<number>({ op: "later", inMs: 60_000 });
  const backup = await source.export();
  await p.sleep(86_400_000);
  await rig.group.import(backup);
  await rig.expect([time + 60_000]);
});

scenario("an import places the replicas where those of the backup were", V1, async (rig, p) => {
  const hintsOf = (name: string) => NODES.map((n) => p.object(`${name}/${n}`).locationHint);
  await group(p.namespace, "g", { locations: ["wnam", "enam", "weur"] }).propose(add("a"));
  await rig.group.move(1, "oc");
  await rig.group.recover(0);
  await p.sleep(QUIET_MS);
  const backup = await rig.group.export();
  await group(p.namespace, "copy").import(backup);
  assert.deepEqual(hintsOf("copy"), ["wnam", "oc", "weur"]);
  await group(p.namespace, "other", { locations: ["sam", "afr", "me"] }).import(backup);
  assert.deepEqual(hintsOf("other"), ["sam", "afr", "me"]);
});

scenario("a refused import does not raise the version", Listing1, async (rig) => {
  await rig.group.propose(add("a"));
  const backup = await rig.group.export();
  rig.deploy(Listing2);
  await assert.rejects(rig.group.import(backup), { code: "refused" });
  rig.deploy(Listing1);
  await rig.expect(["a"]);
});

class Huge extends V1 {
  override apply() {
    return this.items.push("x".repeat(17 << 20));
  }
  override query() {
    return this.items.length;
  }
}

if (SOAK)
  scenario("a backup of 17 MB can be imported", Huge, async (rig) => {
    await rig.group.import(await backupAfter(rig, add(0)));
    assert.equal(await rig.group.read(), 1);
  });

class SavesSet extends Listing1 {
  override save() {
    return new Set(this.items);
  }
  override restore(saved: Set<unknown>) {
    this.items = [...saved];
  }
}

scenario(
  "a group that was never used is healthy, but has no backup",
  SavesSet,
  async (rig, p) => {
    await rig.expect([]);
    await assert.rejects(rig.group.export(), { code: "refused", message: /group g has no data/ });
    await rig.group.import(await backupAfter(rig, add("a")));
    await group(p.namespace, "copy").import(await rig.group.export());
    assert.deepEqual(p.logs, []);
  },
);

class ResemblesGo extends V1 {
  override save() {
    return { slot: this.items[0], snapshot: new Uint8Array(1) };
  }
  override restore({ slot }: { slot: number }) {
    this.items = [slot];
  }
}

scenario("an import leaves a field named slot alone in JavaScript", ResemblesGo, async (rig) => {
  await rig.group.import(await backupAfter(rig, add(7)));
  await rig.expect([7]);
});
