// Tests that the model of the platform has the behavior on which the simulation relies.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Platform } from "../src/testing/platform";

interface Storage {
  sql: { exec(query: string, ...values: unknown[]): { toArray(): object[] } };
  setAlarm(time: number): void;
}

/** An object that stores the body of each request, and returns its number of rows. */
class Notes {
  constructor(readonly ctx: { storage: Storage }) {
    ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS notes (text TEXT PRIMARY KEY)");
  }

  add(text: string): void {
    this.ctx.storage.sql.exec("REPLACE INTO notes VALUES (?)", text);
  }

  async fetch(request: Request): Promise<Response> {
    const text = await request.text();
    if (text === "later") this.ctx.storage.setAlarm(Date.now() + 60_000);
    else if (text) this.add(text);
    return Response.json(this.ctx.storage.sql.exec("SELECT text FROM notes").toArray().length);
  }

  alarm(): void {
    this.add("alarm");
  }
}

type Post = (body?: string) => Promise<unknown>;

function scenario(name: string, body: (platform: Platform, post: Post) => Promise<void>): void {
  void test(name, () =>
    Platform.run({ seed: 1, code: Notes }, (platform) => {
      const stub = platform.namespace.get(platform.namespace.idFromName("a"));
      platform.commitMs = () => 100;
      return body(platform, async (text = "") => (await stub.fetch("", { body: text })).json());
    }),
  );
}

scenario("a response waits until the write is durable", async (platform, post) => {
  assert.equal(await post("one"), 1);
  assert.equal(platform.scheduler.now, 102);
});

scenario("a crash loses some unconfirmed writes and keeps others", async (platform, post) => {
  for (let i = 0; i < 20; i++) {
    setTimeout(() => platform.object("a").evict(), 50);
    await assert.rejects(post(`note ${i}`), /was reset/);
  }
  const { lostCommits } = platform.stats;
  assert.ok(lostCommits > 0 && lostCommits < 20);
  assert.equal(await post(), 20 - lostCommits);
});

scenario("a replaced instance cannot commit", async (platform, post) => {
  setTimeout(() => platform.object("a").replace(), 50);
  await assert.rejects(post("one"), /was reset/);
  assert.equal(await post(), 0);
});

scenario("an idle object is evicted, and its alarm wakes it", async (platform, post) => {
  await post("later");
  await platform.sleep(11_000);
  assert.equal(platform.object("a").instance, undefined);
  await platform.sleep(50_000);
  assert.equal(await post(), 1);
  assert.equal(platform.object("a").alarm, undefined);
});

scenario("a row is limited to 2 MB", (_, post) =>
  assert.rejects(post("x".repeat(2_000_001)), /SQLITE_TOOBIG/),
);

void test("a failed run restores the globals", async () => {
  const globals = () => [
    Date,
    setTimeout,
    Response,
    Math.random,
    crypto.randomUUID,
    console.warn,
  ];
  const before = globals();
  await assert.rejects(Platform.run({ seed: 1, code: Notes }, () => Promise.reject(new Error())));
  assert.deepEqual(globals(), before);
});

for (const cancels of [false, true])
  scenario(
    `a pending request keeps its sender in memory until it ${cancels ? "is canceled" : "expires"}`,
    async (platform, post) => {
      const { namespace, network } = platform;
      const request = new AbortController();
      const sender = platform.object("a");
      sender.code = class {
        async fetch(): Promise<Response> {
          const silent = namespace.get(namespace.idFromName("b"));
          silent.fetch("", { signal: request.signal }).catch(() => undefined);
          return Response.json(0);
        }
      };
      network.isolate("b");
      assert.equal(await post(), 0);
      await platform.sleep(60_000);
      assert.ok(sender.instance);
      if (cancels) request.abort();
      await platform.sleep(cancels ? 20_000 : 15 * 60_000);
      assert.ok(!sender.instance);
    },
  );
