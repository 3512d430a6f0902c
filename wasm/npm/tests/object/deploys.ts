// Tests deploys and rollbacks of a class from `replicate`. Each wrapped class is a Worker version.

import assert from "node:assert/strict";
import { replicate } from "@synodlab/synod";
import { NODES, QUIET_MS, scenario } from "../replicated/fixtures";
import { type Context, client, roles, STORE, Store, via } from "./fixtures";

/** The classes have the same text, and differ only in a helper. */
function selling(limit: () => number) {
  return class Shop extends Store {
    buy(): boolean {
      return this.total() < limit() && this.add() > 0;
    }

    limit(): number {
      return limit();
    }
  };
}
type Shop = InstanceType<ReturnType<typeof selling>>;
const [OLD, NEW, NEWEST] = [4, 2, 1].map((limit) => replicate(selling(() => limit)));

scenario("a changed rule alters no acknowledged result", OLD!, async (rig, p) => {
  const shop = client<Shop>(p);
  for (let i = 0; i < 3; i++) assert.ok(await shop.buy());
  rig.deploy(NEW!);
  assert.deepEqual([await shop.total(), await shop.buy()], [3, false]);
  rig.deploy(OLD!);
  assert.deepEqual([await shop.buy(), await shop.total()], [true, 4]);
  assert.equal(await rig.problems(), "");
});

for (const first of NODES) {
  scenario(`old code never follows new code, from replica ${first} on`, OLD!, async (rig, p) => {
    const shop = client<Shop>(p);
    const [second, third] = [(first + 1) % 3, (first + 2) % 3];
    /** Restarts the group without one replica, often enough for both others to be elected. */
    const limitsWithout = async (node: number) => {
      const limits = new Set<number>();
      p.network.isolate(`g/${node}`);
      for (let i = 0; i < 6; i++) {
        for (const other of NODES) rig.object(other).evict();
        limits.add(await shop.limit());
      }
      p.network.heal();
      return [...limits];
    };
    await shop.buy();
    rig.deploy(NEW!, [first]);
    assert.deepEqual(await limitsWithout(second), [4]);
    rig.deploy(NEW!, [second]);
    assert.deepEqual(await limitsWithout(third), [2]);
    assert.deepEqual(await limitsWithout(first), [2]);
    rig.deploy(OLD!, [second]);
    assert.deepEqual(await limitsWithout(first), [4]);
  });
}

scenario("the status explains why three versions make calls wait", OLD!, async (rig, p) => {
  const shop = client<Shop>(p, { timeoutMs: 5000 });
  await shop.buy();
  rig.deploy(NEW!, [0]);
  rig.deploy(NEWEST!, [1]);
  p.network.isolate("g/2");
  await assert.rejects(shop.limit(), { name: "UnavailableError" });
  assert.match(await rig.problems(), /finish the deploy or roll it back/);
  rig.deploy(NEWEST!, [0]);
  assert.equal(await shop.limit(), 1);
});

scenario("a Worker without version metadata is told what to add", STORE, async (_, p) => {
  p.env.CF_VERSION_METADATA = undefined;
  await assert.rejects(client(p).add(), { code: "setup", message: /\[version_metadata\]/ });
  p.env.VERSION = { id: "1", tag: "", timestamp: "" };
  p.deploy(STORE);
  assert.equal(await client(p).add(), 1);
});

function migrating(fails: boolean) {
  return replicate(
    class extends Store {
      constructor(ctx: Context, env: Record<string, unknown>) {
        super(ctx, env);
        for (const key of this.keys({ prefix: "old" })) {
          this.kv.put(key.replace("old", "new"), this.kv.get(key));
          this.kv.delete(key);
        }
        if (fails) throw new Error("a bad migration");
      }
    },
  );
}

scenario("a constructor migrates the data atomically", STORE, async (rig, p) => {
  await client(p).fill("old", 2000, "x", 100);
  rig.deploy(migrating(true));
  await assert.rejects(client(p).total(), /a bad migration/);
  rig.deploy(STORE);
  assert.equal((await client(p).keys({ prefix: "old" })).length, 2000);

  rig.deploy(migrating(false));
  await client(p).total();
  const [leader, other] = await roles(rig);
  await p.sleep(QUIET_MS);
  rig.deploy(STORE);
  p.network.isolate(`g/${leader}`);
  const keys = await via(p, other).keys();
  assert.deepEqual([keys.length, keys.every((key) => key.startsWith("new"))], [2000, true]);
});
