// Tests large migrations, a full database, and queries that need too much.

import assert from "node:assert/strict";
import { replicate } from "@synodlab/synod";
import { sqlite } from "@synodlab/synod/sqlite";
import type { Context } from "../object/fixtures";
import { duration, QUIET_MS, scenario } from "../replicated/fixtures";
import { db, fill, numbers, TABLES, Tables } from "./fixtures";

const MIB = 1 << 20;
const CREATE = "CREATE TABLE t (a)";
const COUNT = "SELECT count(*) FROM t";

function migrating(sql: string) {
  class Migrating extends Tables {
    constructor(ctx: Context, env: Record<string, unknown>) {
      super(ctx, env);
      if (this.kv.get("migrated")) return;
      this.exec(sql);
      this.kv.put("migrated", true);
    }
  }
  return replicate(Migrating, { sqlite });
}

const REWRITE = migrating(`CREATE TABLE u AS SELECT lower(a) AS a FROM t;
  DROP TABLE t; ALTER TABLE u RENAME TO t`);
const IS_REWRITTEN = "SELECT min(a = lower(a)) FROM t";

scenario("a migration rewrites a full database over links of 1 MB/s", TABLES, async (rig, p) => {
  await db(p).exec(`${CREATE}; ${fill(9.7 * MIB)}`);
  await p.sleep(QUIET_MS);
  p.network.bytesPerMs = 1000;
  p.network.latencyMs = () => 40;
  rig.deploy(REWRITE);
  const ms = await duration(
    db(p)
      .value(IS_REWRITTEN)
      .then((value) => assert.equal(value, 1)),
  );
  assert.ok(ms < 25_000, `${ms} ms`);
  assert.deepEqual(p.logs, []);
  assert.equal(await db(p).value("PRAGMA quick_check"), "ok");
  assert.equal(await rig.problems(), "");
});

scenario("a migration finishes although its caller has given up", TABLES, async (rig, p) => {
  await db(p).exec(`${CREATE}; ${fill(9.7 * MIB)}`);
  await p.sleep(QUIET_MS);
  p.network.bytesPerMs = 1000;
  rig.deploy(REWRITE);
  await assert.rejects(db(p, { timeoutMs: 3000 }).total(), { name: "UnavailableError" });
  await p.sleep(60_000);
  assert.equal(await db(p, { timeoutMs: 3000 }).value(IS_REWRITTEN), 1);
});

scenario("a migration that cannot fit says so, and a rollback serves", TABLES, async (rig, p) => {
  await db(p).exec(`${CREATE}; ${fill(6 * MIB)}`);
  const count = await db(p).value(COUNT);
  for (const sql of ["CREATE INDEX i ON t (a)", fill(16 * MIB)]) {
    rig.deploy(migrating(sql));
    await assert.rejects(db(p).total(), /^RangeError: .*10485760.*roll the deploy back/);
    assert.match(await rig.problems(), /has failed in the constructor: .*10485760/);
    rig.deploy(TABLES);
    assert.equal(await rig.problems(), "");
    assert.deepEqual([await db(p).value(COUNT), await db(p).keys()], [count, []]);
  }
});

scenario("an index on many tiny rows fits in SQLite's memory", TABLES, async (_, p) => {
  await db(p).exec(
    `${CREATE}; INSERT INTO t SELECT n * 7919 % 400000 FROM (${numbers(400_000)})`,
  );
  await db(p).exec("CREATE INDEX i ON t (a); UPDATE t SET a = a + 1");
  assert.equal(await db(p).value("SELECT max(a) FROM t"), 400_000);
});

scenario("a full database refuses to grow, and gives its space back", TABLES, async (_, p) => {
  await db(p).exec(`${CREATE}; ${fill(9.7 * MIB)}`);
  for (let isFull = false; !isFull; )
    isFull = await db(p)
      .exec(fill(4000))
      .then(
        () => false,
        (error) => /RangeError: the state would have/.test(error) || assert.fail(error),
      );
  assert.equal(await db(p).size(), 10 * MIB);
  const count = await db(p).value(COUNT);
  await assert.rejects(db(p).add(), /the state would have/);
  assert.equal(await db(p).value(COUNT), count);

  await db(p).exec("DELETE FROM t WHERE rowid = 1");
  await db(p).exec("DELETE FROM t WHERE rowid > 100");
  await db(p).fill("key", 9, "x", MIB);
  assert.equal(await db(p).value(COUNT), 99);
});

const EXCESSES = {
  [`SELECT count(DISTINCT hex(randomblob(100))) FROM (${numbers(1e6)})`]:
    /SQLite needs more than/,
  [`SELECT hex(zeroblob(100000)) FROM (${numbers(1e6)})`]: /the rows of a query would take/,
  [`SELECT count(*) FROM (${numbers(-1)})`]: /computed for too long/,
  [`INSERT INTO t SELECT randomblob(100000) FROM (${numbers(-1)})`]: /the database would have/,
};

scenario("a query that needs too much fails, and changes nothing", TABLES, async (_, p) => {
  await db(p).exec(CREATE);
  for (const [sql, error] of Object.entries(EXCESSES)) {
    await assert.rejects(db(p).writeAndTry(sql), error);
    assert.deepEqual([await db(p).value(COUNT), await db(p).total()], [0, 0]);
  }
  assert.ok(Reflect.get(sqlite, "heapBytes") <= 32 * MIB);
});
