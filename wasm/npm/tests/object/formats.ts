// Opens stored data of a class from `replicate`, whose files must never be rewritten.
//
// Both files hold one group. Its snapshot has a call of `add` with the key "k", and two more keys.
// Its log then deletes one of those, writes a value in pieces, reads that, and sets the alarm for an
// hour later.

import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { type Rig, scenario } from "../replicated/fixtures";
import { loadStorage, read } from "../replicated/stored";
import { client, STORE } from "./fixtures";

async function verify(rig: Rig): Promise<void> {
  const store = client(rig.platform);
  assert.deepEqual(await store.keys(), ["large0", "total", "é😀"]);
  assert.deepEqual(await store.get("é😀"), new Map([[1n, new Date(1)]]));
  assert.equal(await store.get("large0"), "x".repeat(50_000));
  assert.equal(await client(rig.platform, { key: "k" }).add(), 1);
  await rig.platform.sleep(3_600_000);
  assert.deepEqual([await store.total(), await rig.problems()], [2, ""]);
}

scenario("storage of effects in format 1 can be opened", STORE, async (rig) => {
  await loadStorage(rig, "object-storage-1.json.gz");
  await verify(rig);
});

scenario("a backup of effects in format 1 can be imported", STORE, async (rig, p) => {
  await p.sleep(60_000);
  await rig.group.import(gunzipSync(read("object-backup-1.json.gz")).toString());
  await verify(rig);
});
