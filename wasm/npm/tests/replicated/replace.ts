// Tests the import of a backup over a group that is in use.

import assert from "node:assert/strict";
import { group } from "@synodlab/synod";
import { add, NODES, QUIET_MS, type Rig, scenario, V0, V1, V2 } from "./fixtures";

const REPLACE = { replace: true };

/** Leaves the group with "a" and "b", and returns a backup that has only "a". */
async function earlierBackup(rig: Rig): Promise<string> {
  await rig.group.propose(add("a"), { key: "k" });
  const backup = await rig.group.export();
  await rig.group.propose(add("b"));
  return backup;
}

scenario("a used group is replaced only on request", V1, async (rig) => {
  const backup = await earlierBackup(rig);
  for (const options of [{}, { replace: false }])
    await assert.rejects(rig.group.import(backup, options), /pass \{ replace: true \}/);
  await assert.rejects(rig.group.import(backup, { replace: "no" as never }), TypeError);
  await rig.expect(["a", "b"]);

  await rig.group.import(backup, REPLACE);
  assert.equal(await rig.group.propose(add("a"), { key: "k" }), 1);
  await rig.group.propose(add("c"));
  await rig.expect(["a", "c"]);
});

scenario("callers never see anything but the old or the restored state", V1, async (rig, p) => {
  const backup = await earlierBackup(rig);
  const seen: string[] = [];
  const watch = async () => {
    for (let i = 0; i < 60; i++) {
      await rig.group.propose({ op: "time" });
      seen.push(String(await rig.group.read()));
    }
  };
  await Promise.all([watch(), p.sleep(300).then(() => rig.group.import(backup, REPLACE))]);
  assert.match(seen.join(" "), /^(a,b )+a( a)*$/);
});

scenario("the backup's timers replace the group's, and a move is kept", V1, async (rig, p) => {
  await rig.group.propose({ op: "later", value: "kept", inMs: 60_000 });
  const backup = await rig.group.export();
  await rig.group.propose({ op: "later", value: "discarded", inMs: 50_000 });
  await rig.group.move(0, "oc");
  await rig.group.import(backup, REPLACE);
  await p.sleep(90_000);
  await rig.expect(["kept"]);
  assert.equal((await rig.group.status()).replicas[0]!.object, "g/0.1.oc");
});

class Unrestorable extends V1 {
  override restore(saved: unknown[]): void {
    if (saved.includes("poison")) throw new Error("cannot read this");
    super.restore(saved);
  }
}

scenario("a refused replacement leaves the group running", V1, async (rig, p) => {
  const backup = await earlierBackup(rig);
  const other = group(p.namespace, "other");
  await other.propose(add("poison"));
  const poisoned = await other.export();
  p.deploy(V2);
  await other.propose(add("newer"));
  const newer = await other.export();

  rig.deploy(Unrestorable);
  await assert.rejects(rig.group.import(poisoned, REPLACE), { code: "state" });
  await assert.rejects(rig.group.import(newer, REPLACE), { code: "outdated" });
  await assert.rejects(rig.group.import(backup.replace('"a"', '"x"'), REPLACE), /checksum/);
  rig.deploy(V2, [0]);
  await assert.rejects(rig.group.import(backup, REPLACE), /a second object must run version 2/);
  rig.deploy(V0);
  await assert.rejects(rig.group.import(backup, REPLACE), { code: "setup" });
  rig.deploy(V1);
  p.network.isolate("g/2");
  await assert.rejects(rig.group.import(backup, REPLACE), { name: "UnavailableError" });
  await rig.group.propose(add("c"));
  p.network.heal();
  await rig.expect(["a", "b", "c"]);
});

scenario("a group that has halted or lost its storage can be replaced", V1, async (rig, p) => {
  const backup = await earlierBackup(rig);
  await rig.group.propose(add("poison"));
  await p.sleep(QUIET_MS);
  rig.deploy(Unrestorable);
  await assert.rejects(rig.group.read(), { code: "state" });
  await rig.group.import(backup, REPLACE);
  await rig.expect(["a"]);

  await rig.group.propose(add("b"));
  for (const node of [0, 1]) rig.object(node).wipe();
  await rig.group.import(backup, REPLACE);
  await rig.expect(["a"]);
});

const STEPS = ["freeze", "refound"].flatMap((op) => NODES.map((node) => `${op} ${node}`));

for (const step of [...STEPS, "seedBackup 0"])
  scenario(`a replacement is finished after a crash at ${step}`, V1, async (rig) => {
    const backup = await earlierBackup(rig);
    let crashed = false;
    const client = rig.through((send, query) => {
      crashed ||= `${query.get("op")} ${query.get("to")}` === step;
      return crashed ? Promise.reject(new Error("the caller has crashed")) : send();
    });
    await assert.rejects(client.import(backup, REPLACE));
    rig.deploy(V1);
    assert.match(await rig.group.read().then(String, () => "stopped"), /^(a,b|a|stopped)$/);
    await rig.group.import(backup, REPLACE);
    await rig.expect(["a"]);
  });
