// Tests that simulateObject reports the mistakes of a user's class.

import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateObject } from "@synodlab/synod/testing";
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

void test("simulateObject checks its options", async () => {
  class Async {
    async wait() {}
  }
  await assert.rejects(simulateObject({ class: Async, call: () => ["wait"] }), /async method/);
  await assert.rejects(simulateObject({ class: Store } as never), /call must be a function/);
  // @ts-expect-error: the argument is missing
  await assert.rejects(simulateObject({ class: Store, call: () => ["hold"], runs: 0 }), /runs/);
});
