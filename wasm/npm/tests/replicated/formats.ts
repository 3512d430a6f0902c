// Opens stored data, whose files must never be rewritten.
//
// In storage-2.json.gz and backup-1.json, a class like V1 added ITEMS, with a snapshot and a move
// of replica 2 before the last one. The first command had the key "k", and a timer adds "late"
// after an hour.
//
// The files in small-groups hold one command, which added "a". Their packages stored neither a
// snapshot nor the initial state.

import assert from "node:assert/strict";
import { add, type Rig, scenario, V0, V1 } from "./fixtures";
import { loadStorage, read } from "./stored";

const ITEMS = [
  new Map([[1n, new Set([new Date(1)])]]),
  new Uint8Array([1, 2]),
  { $: Number.NaN },
];

async function verify(rig: Rig): Promise<void> {
  await rig.expect(ITEMS);
  assert.equal(await rig.group.propose(add(ITEMS[0]), { key: "k" }), 1);
  await rig.platform.sleep(3_600_000);
  await rig.expect([...ITEMS, "late"]);
}

scenario("storage in format 2 can be opened, and its digests match", V1, async (rig) => {
  await loadStorage(rig, "storage-2.json.gz");
  await verify(rig);
});

for (const [name, Class] of Object.entries<typeof V0>({
  "0.3": V0,
  "0.4": V0,
  "0.4-versioned": V1,
}))
  scenario(
    `status() protects the small group ${name} from an initializer`,
    Class,
    async (rig) => {
      await loadStorage(rig, `small-groups/${name}.json.gz`);
      assert.deepEqual(rig.snapshotSlots(), [0, 0, 0]);
      assert.equal(await rig.problems(), "");
      rig.deploy(
        class extends Class {
          override items = ["new default"];
        },
      );
      await rig.expect(["a"]);
    },
  );

scenario("a group works although its stored time is a day ahead", V0, async (rig) => {
  await loadStorage(rig, "small-groups/0.3-day-ahead.json.gz");
  await rig.group.propose(add("b"));
  await rig.expect(["a", "b"]);
});

scenario("a backup in format 1 can be imported", V1, async (rig, p) => {
  await p.sleep(60_000);
  await rig.group.import(read("backup-1.json").toString());
  await verify(rig);
});
