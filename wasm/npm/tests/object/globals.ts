// Tests that the guards on the globals affect the code of a call, and nothing else.

import assert from "node:assert/strict";
import { mock } from "node:test";
import type { Platform } from "../../src/testing/platform";
import { scenario } from "../replicated/fixtures";
import { client, roles, via } from "./fixtures";
import { run, SCRIPTED, Scripted } from "./scripted";

function assertFetchIsRefused(platform: Platform): Promise<void> {
  const call = run(platform, () => fetch("data:,"));
  return assert.rejects(call, /cannot use fetch/);
}

/** Describes some guarded properties, and their functions. */
function describeGlobals(): object[] {
  const properties: [object, string][] = [
    [globalThis, "fetch"],
    [globalThis, "setTimeout"],
    [SubtleCrypto.prototype, "digest"],
    [Request.prototype, "text"],
  ];
  return properties.map(([owner, key]) => {
    const { value, ...attributes } = Object.getOwnPropertyDescriptor(owner, key)!;
    return { ...attributes, name: value.name, length: value.length };
  });
}

scenario("code outside a call notices nothing while it waits", SCRIPTED, async (rig, p) => {
  const before = describeGlobals();
  const timer = setTimeout;
  let kept: typeof setTimeout | undefined;
  await client(p).total();
  const [leader] = await roles(rig);
  Scripted.script = async () => {
    kept = setTimeout;
    await new Promise((resume) => timer(resume, 500));
  };
  const call = via<Scripted>(p, leader).run();

  await p.sleep(250);
  assert.deepEqual(describeGlobals(), before);
  assert.equal(kept, setTimeout);
  await new Promise((resume) => kept!(resume, 1));
  await call;
});

scenario("a mock works outside calls, and is refused in them", SCRIPTED, async (_, p) => {
  await client(p).total();
  const guarded = fetch;
  for (let i = 0; i < 2; i++) {
    const mocked = mock.method(globalThis, "fetch", () => "mocked");
    await assertFetchIsRefused(p);
    assert.deepEqual([fetch("data:,"), mocked.mock.callCount()], ["mocked", 1]);
    assert.equal(Object(fetch).mock, mocked.mock);

    mocked.mock.restore();
    await assertFetchIsRefused(p);
    assert.equal(fetch, guarded);
  }
});

scenario("a global that is restored after the first call is guarded", SCRIPTED, async (_, p) => {
  const mocked = mock.method(globalThis, "fetch");
  await assertFetchIsRefused(p);
  mocked.mock.restore();
  await assertFetchIsRefused(p);
});

scenario("a library's accessor keeps choosing the global", SCRIPTED, async (_, p) => {
  let current = () => "first";
  Object.defineProperty(globalThis, "fetch", { get: () => current });
  await assertFetchIsRefused(p);
  current = () => "second";
  assert.equal(fetch("data:,"), "second");
  await assertFetchIsRefused(p);
});
