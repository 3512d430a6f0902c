// Opens files of storage format 2 and backup format 1, which must never be rewritten. A class like
// V1 added ITEMS, with a snapshot and a move of replica 2 before the last one. The first command
// had the key "k", and a timer adds "late" after an hour.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { Store } from "../../src/replicated/store";
import { add, type Rig, scenario, V1 } from "./fixtures";

const ITEMS = [
  new Map([[1n, new Set([new Date(1)])]]),
  new Uint8Array([1, 2]),
  { $: Number.NaN },
];

type Row = [object: string, table: string, key: string | number, value: string];

function read(name: string): Buffer {
  return readFileSync(`${process.argv[2]}/${name}`);
}

async function verify(rig: Rig): Promise<void> {
  await rig.expect(ITEMS);
  assert.equal(await rig.group.propose(add(ITEMS[0]), { key: "k" }), 1);
  await rig.platform.sleep(3_600_000);
  await rig.expect([...ITEMS, "late"]);
}

scenario("storage in format 2 can be opened, and its digests match", V1, async (rig, p) => {
  const rows: Row[] = JSON.parse(gunzipSync(read("storage-2.json.gz")).toString());
  for (const [name, table, key, value] of rows) {
    const { database } = p.object(name);
    const exec = (query: string, ...values: unknown[]) => {
      const selected = database.exec(query, ...values);
      return { toArray: () => selected };
    };
    new Store({ exec }); // creates the tables
    const content = table === "synod_facts" ? value : Buffer.from(value, "base64");
    exec(`REPLACE INTO ${table} VALUES (?, ?)`, key, content);
  }
  await p.sleep(60_000);
  await verify(rig);
});

scenario("a backup in format 1 can be imported", V1, async (rig, p) => {
  await p.sleep(60_000);
  await rig.group.import(read("backup-1.json").toString());
  await verify(rig);
});
