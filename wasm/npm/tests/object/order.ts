// Tests that the calls on one stub take effect in the order in which they were made.

import assert from "node:assert/strict";
import { stub } from "@synodlab/synod";
import type { ObjectId } from "../../src/testing/object";
import type { Platform } from "../../src/testing/platform";
import { duration, scenario } from "../replicated/fixtures";
import { client, roles, STORE, type Store, seen } from "./fixtures";

const LARGE = "x".repeat(50_000);

function countTo(last: number): number[] {
  return Array.from({ length: last }, (_, i) => i + 1);
}

/** Returns a stub that loses the requests whose bodies `isLost` selects. */
function lossy({ namespace }: Platform, isLost: (body: string) => boolean) {
  const get = (id: ObjectId) => ({
    fetch: (url: string, init: RequestInit) =>
      isLost(String(init.body)) ? new Promise(() => {}) : namespace.get(id).fetch(url, init),
  });
  return stub<Store>({ idFromName: (name: string) => namespace.idFromName(name), get }, "g");
}

scenario("calls that overtake each other in the network run in order", STORE, async (_, p) => {
  const store = client(p);
  await store.total();
  p.network.latencyMs = () => p.random.below(100);
  const calls = Promise.all(countTo(100).map(() => store.add()));
  assert.ok((await duration(calls)) < 600);
  assert.deepEqual(await calls, countTo(100));
});

scenario("calls keep their order across a failover", STORE, async (rig, p) => {
  const store = client(p);
  await store.total();
  p.network.isolate(`g/${(await roles(rig))[0]}`);
  const calls: Promise<number>[] = [];
  for (let i = 0; i < 20; i++) {
    calls.push(store.add());
    await p.sleep(100);
  }
  assert.deepEqual(await Promise.all(calls), countTo(20));
});

scenario("a call that times out does not fail a later one", STORE, async (_, p) => {
  const store = lossy(p, (body) => body.includes("lost"));
  await store.total();
  const lost = assert.rejects(store.put("lost", 1), { name: "UnavailableError" });
  await p.sleep(300);
  assert.equal(await store.add(), 1);
  await lost;
  assert.ok((await duration(store.add())) < 200);
});

scenario("a call that fails does not hold up a later one", STORE, async (_, p) => {
  const store = client(p);
  await store.hold("A1");
  const calls = Promise.allSettled([store.holdOrThrow("A1"), store.put("k", /a/), store.add()]);
  assert.ok((await duration(calls)) < 200);
  assert.equal(await store.total(), 1);
});

for (const pauseMs of [0, 2000, 70_000]) {
  scenario(`a shared stub works ${pauseMs} ms after a request has ended`, STORE, async (_, p) => {
    const store = client(p);
    await store.total();
    p.network.isolate("ended");
    void p.spawn({ name: "ended", skewMs: 0 }, async () => {
      for (let i = 0; i < 5; i++) void store.add();
      p.scheduler.actor.stopped = true;
    });
    await p.sleep(1 + pauseMs);
    const call = store.add();
    assert.ok((await duration(call)) < 1000);
    // Those calls are sent again until their time is up.
    assert.equal(await call, pauseMs < 10_000 ? 6 : 1);
  });
}

/** Makes calls, and restarts all objects when those are chosen, but before any answer arrives. */
async function loseAnswers<T>(p: Platform, makeCalls: () => T): Promise<T> {
  await client(p).put("large", LARGE);
  p.network.latencyMs = (_, to) => (to === "caller" ? 200 : 5);
  const calls = makeCalls();
  await p.sleep(100);
  p.deploy(STORE);
  p.network.isolate("caller");
  await p.sleep(200);
  p.network.heal();
  return calls;
}

scenario("a read whose answer is lost does not see a later write", STORE, async (_, p) => {
  const store = client(p);
  const calls = () => Promise.allSettled([store.get("large"), store.put("large", "later")]);
  const [read, write] = await loseAnswers(p, calls);
  assert.equal(Object(read).reason.name, "UnavailableError");
  assert.equal(write.status, "fulfilled");
});

scenario("reads whose answers are lost run again on the same keys", STORE, async (_, p) => {
  const store = client(p);
  seen.runs = 0;
  const calls = () => Promise.all([store.get("large"), store.get("large")]);
  assert.deepEqual([await loseAnswers(p, calls), seen.runs], [[LARGE, LARGE], 4]);
});

scenario("the last read on a stub runs again after any write", STORE, async (_, p) => {
  const calls = () => Promise.all([client(p).get("large"), client(p).add()]);
  assert.deepEqual(await loseAnswers(p, calls), [LARGE, 1]);
});

scenario("a property of a pending result throws when it is awaited", STORE, async (_, p) => {
  const store = Object(client(p));
  await store.put("user", { banned: true, name: "mallory", roles: { admin: false } });
  const user = store.get("user");
  for (const property of [user.banned, user.name, user.roles.admin, user.roles.length])
    await assert.rejects(async () => await property, /from a pending result; await the call/);
  assert.throws(() => user.roles.check(), TypeError);
  // Libraries such as p-timeout and RxJS call these if they are functions.
  for (const probe of [user.cancel, user["@@observable"]])
    assert.notEqual(typeof probe, "function");
  await assert.rejects(async () => await store.config.limit, /cannot read the property config/);

  assert.equal(Promise.resolve(user), user);
  assert.equal((await store.get.call(null, "user")).banned, true);
});
