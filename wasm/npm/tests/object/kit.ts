// Tests that simulateObject reports the mistakes of a user's class.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type SimulationError, simulateObject } from "@synodlab/synod/testing";
import { Store } from "./fixtures";

void test("a broken invariant fails the simulation, with a seed that repeats it", async () => {
  const simulate = () =>
    simulateObject({
      class: Store,
      call: () => ["add"],
      invariant: (entries) => entries.get("total") < 5,
    }).then(() => assert.fail("the simulation passed"), String);
  const message = await simulate();
  assert.match(message, /SimulationError: seed 1: \[ 'add' \]: the invariant returns false/);
  assert.equal(await simulate(), message);
});

void test("a refusal in the next version fails the simulation", async () => {
  class Mailer extends Store {
    mail(): void {
      if (this.env.SENDS) void fetch("data:,");
    }
  }
  const simulation = simulateObject({
    class: Store,
    call: () => ["total"],
    deploy: { class: Mailer, call: () => ["mail"] },
    env: { SENDS: true },
  });
  await assert.rejects(simulation, /a replicated class cannot use fetch/);
});

void test("the invariant sees an unawaited write of a fetch handler", async () => {
  class Uploads extends Store {
    async fetch(request: Request): Promise<Response> {
      const hash = crypto.subtle.digest("SHA-256", await request.arrayBuffer());
      void hash.then(() => this.add());
      return Response.json(this.total(), { status: 201 });
    }
  }
  const simulate = () =>
    simulateObject({
      class: Uploads,
      call: () => ["fetch", "https://uploads", { method: "PUT", body: "text" }],
      invariant: (entries) => entries.get("total") < 15,
    }).then(() => assert.fail("the simulation passed"), String);
  const message = await simulate();
  assert.match(message, /seed 1: \[\s*'fetch',[^\]]*\]: the invariant returns false/);
  assert.equal(await simulate(), message);
});

class Faulty extends Store {
  broken(): void {
    throw new TypeError("a typo");
  }

  override alarm(): void {
    throw new Error("no luck");
  }
}

const MISTAKES: [name: string, call: unknown[], failure: RegExp][] = [
  ["an unknown method", ["addd"], /Faulty has no method addd/],
  ["a run without a successful call", ["broken"], /the commonest error is: a typo/],
  ["a failing alarm", ["wakeIn", 100], /the alarm fails: no luck/],
  ["an alarm that fails after an hour", ["wakeIn", 3_600_000], /the alarm fails: no luck/],
];

for (const [name, call, message] of MISTAKES) {
  void test(`${name} fails the simulation`, async () => {
    const simulation = simulateObject({ class: Faulty, call: () => call as never, runs: 1 });
    await assert.rejects(simulation, (error: SimulationError) => {
      assert.match(error.message, message);
      assert.match(error.steps[0]!, /probe shows that the group answers/);
      return true;
    });
  });
}

void test("the report names the commonest error", async () => {
  const report = await simulateObject({
    class: Faulty,
    call: (random) => [random.pick(["add", "broken"])],
    runs: 1,
  });
  assert.deepEqual([report.commonestError, report.reads], ["a typo", 0]);
});

void test("a test can mock fetch after a simulation", async ({ mock }) => {
  await simulateObject({ class: Store, call: () => ["add"], runs: 1 });
  mock.method(globalThis, "fetch", async () => new Response("mocked"));
  assert.equal(await (await fetch("data:,real")).text(), "mocked");
});

void test("simulateObject checks its options", async () => {
  class Sockets {
    webSocketClose() {}
  }
  const call = () => ["webSocketClose"] as const;
  await assert.rejects(simulateObject({ class: Sockets, call }), /the handler webSocketClose/);
  await assert.rejects(simulateObject({ class: Store } as never), /call must be a function/);
  // @ts-expect-error: the argument is missing
  await assert.rejects(simulateObject({ class: Store, call: () => ["hold"], runs: 0 }), /runs/);
});
