// Tests deploys, rollbacks and the comparison of states.

import assert from "node:assert/strict";
import {
  add,
  type Command,
  duration,
  Listing1,
  Listing2,
  NODES,
  prepend,
  QUIET_MS,
  type Rig,
  SOAK,
  scenario,
  V0,
  V1,
  V2,
} from "./fixtures";

for (const updated of [[], [0], [1], [2], [0, 1], [0, 2], [1, 2], NODES])
  for (const [Old, New] of [
    [V1, V2],
    [Listing1, Listing2],
  ] as const)
    scenario(`a new command is safe while [${updated}] run ${New.name}`, Old, async (rig, p) => {
      await rig.group.propose(add("a"));
      rig.deploy(New, updated);
      await p.sleep(50); // the peers notice the restart
      const tried = await Promise.allSettled(NODES.map((n) => rig.via(n).propose(prepend("b"))));
      const accepted = NODES.filter((node) => tried[node]!.status === "fulfilled");
      assert.deepEqual(accepted, updated.length > 1 ? updated : []);
      await p.sleep(QUIET_MS);
      rig.deploy(New);
      await rig.expect([...accepted.map(() => "b"), "a"]);
    });

scenario("a failed command that succeeds after a deploy is reported", V1, async (rig) => {
  await rig.group.propose(add("a"));
  await rig.problems();
  await assert.rejects(rig.group.propose(prepend("b")), /unknown command/);
  rig.deploy(V2, [1]);
  await rig.problems();
  rig.deploy(V2);
  await assert.rejects(rig.group.propose(add("c")), { code: "state" });
  assert.match(await rig.problems(), /differs/);
});

scenario("no call fails during a deploy or a rollback", Listing1, async (rig, p) => {
  const { failed } = await rig.underLoad(async () => {
    for (const code of [Listing2, Listing1, Listing2])
      for (const node of NODES) {
        await rig.group.propose({ op: "time", value: "x".repeat(60_000) });
        assert.equal((await rig.group.status()).version, 1);
        rig.deploy(code, [node]);
        await p.sleep(500);
      }
    await rig.group.propose(prepend("new"));
  });
  assert.equal(failed, 0);
  assert.equal((await rig.group.status()).version, 2);
});

for (const where of ["log", "snapshot"])
  scenario(`code older than the version in the ${where} fails fast`, V2, async (rig) => {
    await rig.group.propose(prepend("a"));
    if (where === "snapshot") await rig.fillLog();
    rig.deploy(V1);
    const refusal = { code: "outdated", message: /deploy version 2/ };
    assert.ok((await duration(assert.rejects(rig.group.propose(add("b")), refusal))) < 3000);
    await assert.rejects(rig.group.read(), refusal);
    rig.deploy(V2);
    await rig.expect(["a"]);
  });

scenario("an outdated replica installs a newer snapshot and still votes", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  p.network.isolate("g/2");
  rig.deploy(V2, [0, 1]);
  await rig.group.propose(prepend("b"));
  await rig.fillLog();
  p.network.heal();
  p.network.isolate("g/0");
  await rig.group.propose(prepend("c"));
  await assert.rejects(rig.via(2).read(), { code: "outdated" });
  assert.ok(rig.snapshotSlots()[2]);
  p.network.heal();
  rig.deploy(V2);
  await rig.expect(["c", "b", "a"]);
});

scenario("a new class that cannot restore the state does not stop the group", V1, async (rig) => {
  class Broken extends V2 {
    override restore(): void {
      throw new Error("no such field");
    }
  }
  await rig.fillLog();
  rig.deploy(Broken, [0]);
  await rig.group.propose(add("a"));
  rig.deploy(V1);
  await rig.expect(["a"]);
});

scenario("raising the version from 0 needs two objects", V0, async (rig, p) => {
  await rig.group.propose(add("a"));
  rig.deploy(V1, [0]);
  await assert.rejects(rig.via(0).propose(add("b")), /two of the three objects/);
  assert.equal(rig.fact(0, "version"), 1);

  // The last attempt of a call that has timed out may still be waiting at the replica.
  await p.sleep(QUIET_MS);
  rig.deploy(V1, [1]);
  await rig.group.propose(add("c"));
  await rig.fillLog();
  await assert.rejects(rig.via(2).read(), { code: "outdated" });
  rig.deploy(V1, [2]);
  await p.sleep(QUIET_MS);
  await rig.expect(["a", "c"]);
});

scenario("apply receives the version of each entry", V1, async (rig) => {
  class Shouting extends V2 {
    override apply({ value }: Command, _time: number, version: number) {
      return this.items.push(version < 2 ? value : `${value}!`);
    }
  }
  await rig.group.propose(add("a"));
  rig.deploy(Shouting);
  await rig.group.propose(add("b"));
  rig.deploy(Shouting);
  await rig.expect(["a", "b!"]);
});

/** Changes a rule without changing the version. */
function changed(Base: typeof V0) {
  return class extends Base {
    override apply(command: Command, time: number, version: number) {
      return super.apply({ ...command, value: "changed" }, time, version);
    }
  };
}

for (const updated of [[0], [0, 1]])
  scenario(`an unversioned change on [${updated}] blocks snapshots`, V1, async (rig, p) => {
    await rig.group.propose(add("a"));
    await p.sleep(QUIET_MS);
    const slots = rig.snapshotSlots();
    rig.deploy(changed(V1), updated);
    await rig.group.propose(add("b"));
    await rig.fillLog();
    assert.match(await rig.problems(), /changed without a new version/);
    assert.match(p.logs.join(), /changed without a new version/);
    assert.deepEqual(rig.snapshotSlots(), slots);
    rig.deploy(V1);
    if (updated.length === 1) await rig.expect(["a", "b"]);
    else await acceptRepair(rig, ["a", "b"]);
  });

for (const [name, Class] of Object.entries({ V0, V1 }))
  scenario(
    `an unversioned change of ${name} leaves a sleeping group as it was`,
    Class,
    async (rig, p) => {
      await keepBusy(rig, 3);
      await rig.group.propose(add("a"));
      await p.sleep(QUIET_MS);
      rig.deploy(changed(Class));
      await rig.expect(["a"]);
    },
  );

/** Checks that the group answers again, and discards the digests that a faulty majority stored. */
async function acceptRepair(rig: Rig, items: unknown[]): Promise<void> {
  assert.deepEqual(await rig.group.read(), items);
  await rig.group.recover(0);
  await rig.expect(items);
}

/** Sends commands without a pause. */
async function keepBusy(rig: Rig, commands = 6): Promise<void> {
  for (let i = 0; i < commands; i++) {
    await rig.group.propose({ op: "time" });
    await rig.platform.sleep(150);
  }
}

scenario("an unversioned change is detected in a group that is never idle", V1, async (rig) => {
  await keepBusy(rig);
  await rig.group.propose(add("a"));
  for (const node of [2, 1, 0]) {
    rig.deploy(changed(V1), [node]);
    if (node) await keepBusy(rig, 6);
  }
  await assert.rejects(rig.group.read(), { code: "state" });
  assert.match(await rig.problems(), /changed without a new version/);
  rig.deploy(V1);
  await rig.expect(["a"]);
});

scenario("a group can be repaired after a deploy accepts a failed command", V1, async (rig) => {
  class Guarded extends V2 {
    override apply(command: Command, time: number, version: number) {
      if (command.op === "prepend" && version < 2) throw new Error("unknown command");
      return super.apply(command, time, version);
    }
  }
  await keepBusy(rig);
  const slots = rig.snapshotSlots();
  await assert.rejects(rig.group.propose(prepend("b")), /unknown command/);
  rig.deploy(V2);
  await assert.rejects(rig.group.propose(add("a")), { code: "state" });
  await rig.platform.sleep(QUIET_MS);
  assert.match(await rig.problems(), /1 commands had failed, and now 0 do/);
  assert.deepEqual(rig.snapshotSlots(), slots);
  rig.deploy(Guarded);
  await rig.group.propose(add("a"));
  await rig.expect(["a"]);
});

scenario("a diverged, isolated replica keeps its state for recovery", V1, async (rig, p) => {
  rig.deploy(changed(V1), [0, 1]);
  await rig.group.propose(add("a"));
  await p.sleep(QUIET_MS);
  p.network.isolate("g/2");
  await rig.fillLog();
  assert.deepEqual(rig.snapshotSlots(), [0, 0, 0]);
  p.network.heal();
  assert.deepEqual(JSON.parse(await rig.group.export({ from: 2 })).state, ["a"]);
  await rig.group.recover(2);
  await rig.expect(["a"]);
});

scenario(
  "without a version, states without a majority only cause a warning",
  V0,
  async (rig, p) => {
    let calls = 0;
    class Impure extends V0 {
      override apply(command: Command, time: number, version: number) {
        return super.apply({ ...command, value: calls++ }, time, version);
      }
    }
    rig.deploy(Impure);
    await rig.group.propose(add("a"));
    await rig.fillLog();
    assert.match(p.logs.join(), /differs from replica 0/);
    assert.ok(rig.snapshotSlots().every(Boolean));
  },
);

scenario("a snapshot that would break a rollback is not stored", Listing1, async (rig, p) => {
  class Reshaped extends Listing2 {
    override save() {
      return { items: this.items };
    }
    override restore(saved: unknown[] | { items: unknown[] }) {
      this.items = Array.isArray(saved) ? saved : saved.items;
    }
  }
  await rig.group.propose(add("a"));
  await p.sleep(QUIET_MS);
  rig.deploy(Reshaped);
  const slots = rig.snapshotSlots();
  await rig.fillLog(90);
  assert.deepEqual(rig.snapshotSlots(), slots);
  assert.match(await rig.problems(), /must apply and save alike/);
  rig.deploy(Listing1);
  await rig.expect(["a"]);
  rig.deploy(Reshaped);
  // A rise would rule out the rollback, so it needs a state that is known to be the same.
  await assert.rejects(rig.group.propose(prepend("b")), { code: "state" });
  await rig.group.recover(0);
  await rig.group.propose(prepend("b"));
  await rig.expect(["b", "a"]);
});

if (SOAK)
  scenario("a diverged group refuses commands at the log limit until fixed", V1, async (rig) => {
    await rig.group.propose(add("a"));
    await rig.problems();
    await rig.group.propose(add("a"));
    rig.deploy(changed(V1), [0]);
    await assert.rejects(rig.fillLog(300), { code: "state", message: /log is full/ });
    assert.match(await rig.problems(), /log is full.*differs/);
    rig.deploy(V1);
    await acceptRepair(rig, ["a", "a"]);
    await rig.group.propose(add("b"));
  });

scenario("a new instance inside a running object takes over its storage", V1, async (rig, p) => {
  let reloads = 0;
  class Reloading {
    private instances: V1[] = [];
    constructor(
      private ctx: object,
      private env: object,
    ) {}
    fetch(request: Request) {
      // A request that was already on its way may still reach the previous instance.
      const n = reloads && p.random.chance(0.02) ? reloads - 1 : reloads;
      this.instances[n] ??= new V1(this.ctx, this.env);
      return this.instances[n].fetch(request);
    }
  }
  rig.deploy(Reloading);
  const { failed } = await rig.underLoad(async () => {
    for (; reloads < 12; reloads++) await p.sleep(p.random.pick([20, 300, 1500]));
    await p.sleep(2000);
    rig.deploy(V1);
  });
  assert.equal(failed, 0);
});
