// Tests that the guards on the globals affect the code of a call, and nothing else.

import assert from "node:assert/strict";
import { mock } from "node:test";
import type { Platform } from "../../src/testing/platform";
import { scenario } from "../replicated/fixtures";
import { run, SCRIPTED } from "./scripted";

function assertFetchIsRefused(platform: Platform): Promise<void> {
  const call = run(platform, () => fetch("data:,"));
  return assert.rejects(call, /cannot use fetch/);
}

const PROPERTIES: [object, string][] = [
  [globalThis, "fetch"],
  [globalThis, "setTimeout"],
  [crypto.subtle, "digest"],
  [Request.prototype, "text"],
];
const values = () => PROPERTIES.map(([owner, key]) => Reflect.get(owner, key));
const descriptors = () =>
  PROPERTIES.map(([owner, key]) => Object.getOwnPropertyDescriptor(owner, key));

/** Runs `work` outside a call, while one is waiting for it. */
async function duringCall(p: Platform, work: () => unknown): Promise<void> {
  let resume: ((value: unknown) => void) | undefined;
  const call = run(p, async () => {
    await new Promise((resolve) => {
      resume = resolve;
    });
  });
  while (!resume) await p.sleep(10);
  await work();
  resume(undefined);
  await call;
}

scenario("outside code gets the same functions, also during a call", SCRIPTED, async (_, p) => {
  const [earlierValues, earlierDescriptors] = [values(), descriptors()];
  await duringCall(p, () => {
    assert.deepEqual(values(), earlierValues);
    assert.equal(Object.assign(new Request("http://a"), { text: "own" }).text, "own");
  });
  assert.deepEqual(descriptors(), earlierDescriptors);
});

scenario("a function that a call has kept works only outside calls", SCRIPTED, async (_, p) => {
  let kept = setTimeout;
  await run(p, () => {
    kept = setTimeout;
  });
  await new Promise((resume) => kept(resume, 1));
  await assert.rejects(
    run(p, () => kept(() => {})),
    /cannot use setTimeout/,
  );
});

scenario("a global that calls assign back is wrapped only once", SCRIPTED, async (_, p) => {
  const assignBack = () => void Reflect.set(globalThis, "fetch", fetch);
  await run(p, assignBack);
  const wrapped = fetch;
  await run(p, assignBack);
  assert.equal(fetch, wrapped);
  await assertFetchIsRefused(p);
});

scenario("a mock works outside calls, and is refused in them", SCRIPTED, async (_, p) => {
  const original = fetch;
  for (let i = 0; i < 2; i++) {
    const mocked = mock.method(globalThis, "fetch", () => "mocked");
    await assertFetchIsRefused(p);
    assert.equal(fetch, mocked);
    assert.deepEqual([fetch("data:,"), mocked.mock.callCount()], ["mocked", 1]);

    mocked.mock.restore();
    await assertFetchIsRefused(p);
    assert.equal(fetch, original);
  }
});

scenario("a global can be replaced and restored during a call", SCRIPTED, async (_, p) => {
  const original = fetch;
  const replacement = async () => new Response();
  let saved: PropertyDescriptor = {};
  await duringCall(p, () => {
    saved = Object.getOwnPropertyDescriptor(globalThis, "fetch")!;
    globalThis.fetch = replacement;
  });
  await assertFetchIsRefused(p);
  assert.equal(fetch, replacement);

  Object.defineProperty(globalThis, "fetch", saved);
  await assertFetchIsRefused(p);
  assert.equal(fetch, original);
});

scenario("a failed call stays guarded until its work has ended", SCRIPTED, async (_, p) => {
  const before = descriptors();
  const timer = setTimeout;
  let error: unknown;
  const call = run(p, async () => {
    await new Promise((resume) => timer(resume, 5000));
    crypto.subtle
      .digest("SHA-256", new Uint8Array())
      .then(() => fetch("data:,"))
      .catch((thrown) => (error = thrown));
  });
  await assert.rejects(call, /a promise that stays pending/);
  await p.sleep(5000);
  assert.match(String(error), /cannot use fetch/);
  assert.deepEqual(descriptors(), before);
});

scenario("a library's accessor keeps choosing the global", SCRIPTED, async (_, p) => {
  let current = () => "first";
  Object.defineProperty(globalThis, "fetch", { get: () => current });
  await assertFetchIsRefused(p);
  current = () => "second";
  assert.equal(fetch("data:,"), "second");
  await assertFetchIsRefused(p);
});
