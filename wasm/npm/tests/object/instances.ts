// Tests the life of the instance of a class from `replicate`, and how its mistakes are reported.

import assert from "node:assert/strict";
import { replicate } from "@synodlab/synod";
import { NODES, scenario } from "../replicated/fixtures";
import { client, roles, Store, via } from "./fixtures";

class Limiter extends Store {
  private attempts = 0;

  attempt(): number {
    return ++this.attempts;
  }

  override alarm(): void {}
}
const LIMITER = replicate(Limiter);

scenario("fields outlast sleep, whichever replica wakes the group", LIMITER, async (_, p) => {
  for (const [i, node] of [...NODES, ...NODES].entries()) {
    assert.equal(await via<Limiter>(p, node).attempt(), i + 1);
    await p.sleep(9000);
  }
});

scenario("fields outlast sleep that an alarm ends", LIMITER, async (_, p) => {
  const limiter = client<Limiter>(p);
  for (let attempts = 1; attempts < 5; attempts++) {
    assert.equal(await limiter.attempt(), attempts);
    await limiter.wakeIn(7000);
    await p.sleep(14_000);
  }
});

scenario("a group wakes without the replica that has the fields", LIMITER, async (rig, p) => {
  await client<Limiter>(p).attempt();
  const [leader, other] = await roles(rig);
  await p.sleep(6000);
  p.network.isolate(`g/${leader}`);
  assert.equal(await via<Limiter>(p, other, { timeoutMs: 2000 }).attempt(), 1);
});

class Sweeper extends Store {
  constructor(...args: ConstructorParameters<typeof Store>) {
    super(...args);
    this.wakeIn(60_000);
  }

  hang(): Promise<void> {
    return new Promise(() => {});
  }
}
const SWEEPER = replicate(Sweeper);

scenario("a constructor's alarm follows the one that wakes it", SWEEPER, async (_, p) => {
  await client(p).total();
  await p.sleep(150_000);
  assert.equal(await client(p).total(), 2);
});

scenario("a call's constructor keeps an alarm that is due", SWEEPER, async (_, p) => {
  const sweeper = client<Sweeper>(p);
  await sweeper.wakeIn(500);
  // The first call is undone after the alarm's time, so the second one starts a new instance.
  await Promise.all([assert.rejects(sweeper.hang()), sweeper.get("total")]);
  await p.sleep(5000);
  assert.equal(await sweeper.total(), 1);
});

class Bank extends Store {
  withdraw(): void {
    this.add();
  }

  transfer(): void {
    this.withdraw();
  }

  typo(): unknown {
    return Object(this.get("account")).owner.name;
  }

  decline(): void {
    throw new Error("declined");
  }
}

class FrozenBank extends replicate(Bank) {
  withdraw(): void {
    throw new Error("frozen");
  }
}

scenario(
  "only calls that reach an override in the exported class fail",
  FrozenBank,
  async (_, p) => {
    const bank = client<Bank>(p);
    await assert.rejects(bank.withdraw(), /override of withdraw in the exported class: move it/);
    await assert.rejects(bank.transfer(), /override of withdraw/);
    assert.equal(await bank.add(), 1);
  },
);

scenario(
  "an unexpected error is logged with the class's stack",
  replicate(Bank),
  async (_, p) => {
    await assert.rejects(client<Bank>(p).decline(), /declined/);
    await assert.rejects(client<Bank>(p).typo(), TypeError);
    assert.match(p.logs.join(), /^synod: Bank.typo has failed: TypeError: .*\n +at Bank.typo /);
  },
);
