// Tests that a new class replays little, and that the version rises only after a test.

import assert from "node:assert/strict";
import {
  add,
  type Command,
  Listing1,
  Listing2,
  NODES,
  prepend,
  QUIET_MS,
  scenario,
  V0,
  V1,
  V2,
} from "./fixtures";

function startingWith(Base: typeof V0, item: unknown) {
  return class extends Base {
    override items = [item];
  };
}

for (const [Old, New] of [
  [V0, V0],
  [V0, V1],
  [V1, V2],
  [Listing1, Listing2],
] as const)
  for (const ms of [0, QUIET_MS])
    scenario(
      `a group of ${Old.name} keeps its initial state under ${New.name} after ${ms} ms`,
      startingWith(Old, "old"),
      async (rig, p) => {
        await rig.group.propose(add("a"));
        await p.sleep(ms);
        rig.deploy(startingWith(New, "new"));
        if (!ms) assert.deepEqual(rig.snapshotSlots(), [0, 0, 0]);
        await rig.group.propose(add("b"));
        await rig.expect(["old", "a", "b"]);
      },
    );

const LARGE = "x".repeat(100_000);

scenario(
  "an initial state too large for an entry gets a snapshot",
  startingWith(V1, LARGE),
  async (rig, p) => {
    await rig.group.propose(add("a"));
    await p.sleep(1000);
    rig.deploy(startingWith(V2, "new"));
    await rig.expect([LARGE, "a"]);
  },
);

for (const away of [[], ...NODES.map((node) => [node])])
  scenario(`a group that sleeps without [${away}] needs no old rules`, V1, async (rig, p) => {
    class OnlyNew extends V2 {
      override apply({ value }: Command) {
        return this.items.push(`${value}!`);
      }
    }
    await rig.group.propose(add("a"));
    await p.sleep(QUIET_MS);
    for (const node of away) p.network.isolate(`g/${node}`);
    await rig.group.propose(add("b"));
    await p.sleep(QUIET_MS);
    p.network.heal();
    rig.deploy(OnlyNew);
    await rig.group.propose(add("c"));
    await rig.expect(["a", "b", "c!"]);
  });

class Seat {
  label(): string {
    return "seat";
  }
}

/** Keeps instances, which JSON and `restore` preserve, but the exact encoding refuses. */
class Seats extends V0 {
  override apply() {
    return this.items.push(new Seat());
  }
  override query() {
    return this.items.length;
  }
  override restore(saved: unknown[]) {
    this.items = saved.map(() => new Seat());
  }
}

class Seats1 extends Seats {
  static version = 1;
}

const NO_RISE = { code: "state", message: /cannot rise to \d/ };

scenario("the version does not rise if the state cannot be saved in it", Seats, async (rig) => {
  await rig.group.propose(add(0));
  rig.deploy(Seats1);
  await assert.rejects(rig.group.propose(add(0)), NO_RISE);
  assert.match(await rig.problems(), /cannot rise to 1: .*state/);
  await assert.rejects(rig.group.move(0, "oc"), NO_RISE);
  await assert.rejects(rig.group.recover(0), { code: "state" });
  rig.deploy(Seats);
  assert.equal(await rig.group.propose(add(0)), 2);
});

scenario("a replica that is behind does not approve a rise", Seats, async (rig, p) => {
  await rig.problems();
  p.network.isolate("g/2");
  await rig.group.propose(add(0));
  await p.sleep(QUIET_MS);
  p.network.heal();
  rig.deploy(Seats1);
  await rig.via(0).read();
  rig.object(2).wipe();
  await assert.rejects(rig.via(2).propose(add(0)));
  assert.equal((await rig.group.status()).version, 0);
});

scenario("restore is tested before a rise even if the state is large", V1, async (rig) => {
  class Large extends V1 {
    override apply() {
      return this.items.push("x".repeat(10_100_000));
    }
  }
  class Lossy extends Large {
    static override version = 2;
    override restore(saved: unknown[], version?: number) {
      this.items = version === 2 ? [] : saved;
    }
  }
  rig.deploy(Large);
  await rig.group.propose(add(0));
  rig.deploy(Lossy);
  await assert.rejects(rig.group.propose(add(0)), NO_RISE);
});

scenario("a new group refuses an initial state that cannot be stored", V1, async (rig) => {
  rig.deploy(startingWith(V1, new Seat()));
  await assert.rejects(rig.group.propose(add("a")), NO_RISE);
  rig.deploy(V0);
  await rig.expect([]);
});

class SavesOnlyLater extends V1 {
  override save() {
    assert.ok(this.items.length);
    return this.items;
  }
}

scenario("a class need not save before its first command", SavesOnlyLater, async (rig) => {
  await rig.group.propose(add("a"));
  await rig.expect(["a"]);
});

class Ticking extends V1 {
  override apply({ value }: Command, time: number) {
    if (Number(value) > 0) this.proposeAt(time + 100, { op: "tick", value: Number(value) - 1 });
  }
}

scenario("timers raise the version only if the log needs a snapshot", Ticking, async (rig, p) => {
  await rig.group.propose(add(200));
  await p.sleep(1000);
  rig.deploy(Object.assign(class extends Ticking {}, { version: 2 }));
  const [before] = rig.snapshotSlots();
  await p.sleep(3000);
  assert.equal((await rig.group.status()).version, 1);
  await p.sleep(2 * QUIET_MS);
  assert.ok(rig.snapshotSlots().every((slot) => slot > before! + 100));
  assert.equal((await rig.group.status()).version, 2);
});

scenario("a new command of a listing class is tested too", Listing1, async (rig) => {
  class Broken extends Listing2 {
    override save(version?: number) {
      return version === 2 ? [new Seat()] : this.items;
    }
  }
  await rig.group.propose(add("a"));
  rig.deploy(Broken);
  await assert.rejects(rig.group.propose(prepend("b")), NO_RISE);
  await rig.group.propose(add("c"));
  rig.deploy(Listing1);
  await rig.expect(["a", "c"]);
});

class Nesting extends V1 {
  override apply(command: Command, time: number, version: number) {
    return super.apply({ ...command, value: [[command.value]] }, time, version);
  }
}

class Repairing extends Nesting {
  static override version = 2;
  override apply(command: Command, time: number, version: number) {
    if (command.op === "pop") return void this.items.pop();
    return super.apply(command, time, version);
  }
}

scenario("a new class can repair a state that cannot be saved", Nesting, async (rig) => {
  await rig.group.propose(add("a"));
  await rig.group.propose(add(JSON.parse("[".repeat(255) + "]".repeat(255))));
  rig.deploy(Repairing);
  await assert.rejects(rig.group.propose(add("b")), NO_RISE);
  assert.equal((await rig.group.status()).version, 1);
  await rig.group.propose({ op: "pop" });
  await rig.group.propose(add("c"));
  await rig.expect([[["a"]], [["c"]]]);
});

scenario("a class with a version tests restore before a large snapshot", V1, async (rig) => {
  class Large extends V1 {
    override apply({ op }: Command) {
      if (op === "add") this.items.push("x".repeat(2_100_000));
    }
    override query() {
      return this.items.length;
    }
    override restore(saved: unknown[]) {
      assert.ok(!saved.length);
    }
  }
  rig.deploy(Large);
  await rig.group.propose(add(0));
  await rig.fillLog();
  assert.equal(await rig.group.read(), 1);
  assert.match(await rig.problems(), /restore failed/);
});

const MISREAD = { code: "state", message: /differs after a restart/ };

class Misreading extends Listing2 {
  override restore(saved: unknown[], version?: number) {
    this.items = version === 2 ? saved : [];
  }
}

for (const Old of [V0, Listing1])
  for (const Remedy of [Old, Listing2])
    for (const inspected of [false, true])
      scenario(
        `${Remedy.name} finds a misread state of ${Old.name}, ${inspected ? "with" : "no"} status`,
        Old,
        async (rig, p) => {
          await rig.group.propose(add("a"));
          if (inspected) await rig.problems();
          await p.sleep(QUIET_MS);
          rig.deploy(Misreading);
          await assert.rejects(rig.group.propose(prepend("b")), MISREAD);
          for (const node of NODES) {
            if (inspected) assert.match(await rig.problems(), /differs after a restart/);
            await assert.rejects(rig.via(node).propose(prepend("b")));
            await p.sleep(QUIET_MS);
          }
          rig.deploy(Remedy);
          for (const node of NODES) assert.deepEqual(await rig.via(node).read(), ["a"]);
          rig.deploy(Listing2);
          await rig.problems();
          await rig.group.propose(prepend("c"));
          await rig.expect(["c", "a"]);
        },
      );

scenario("a replica with new storage heeds its peers' evidence", Listing1, async (rig, p) => {
  await rig.group.propose(add("a"));
  await p.sleep(QUIET_MS);
  rig.deploy(Misreading);
  rig.object(2).wipe();
  await assert.rejects(rig.via(2).propose(prepend("b")), MISREAD);
  rig.deploy(Listing1);
  assert.deepEqual(await rig.group.read(), ["a"]);
});

scenario("a command that is too large does not raise the version", Listing1, async (rig) => {
  await rig.group.propose(add("a"));
  rig.deploy(Listing2);
  for (const size of [65_490, 70_000])
    await assert.rejects(rig.group.propose(prepend("x".repeat(size))), /at most 65536/);
  assert.equal((await rig.group.status()).version, 1);
});

scenario("founders with different initializers begin with one state", V1, async (rig) => {
  rig.deploy(startingWith(V1, "old"), [0]);
  await rig.via(0).propose(add("a"));
  await rig.expect(["old", "a"]);
});

scenario("no command is applied to a half-restored state", V1, async (rig, p) => {
  for (const item of "ab") await rig.group.propose(add(item));
  await p.sleep(QUIET_MS);
  rig.deploy(
    class extends V1 {
      override restore([first]: unknown[]) {
        this.items = [first];
        throw new Error("interrupted");
      }
    },
  );
  await assert.rejects(rig.group.propose(add("c")), { code: "state" });
  await p.sleep(QUIET_MS);
  rig.deploy(V1);
  await rig.expect(["a", "b"]);
});
