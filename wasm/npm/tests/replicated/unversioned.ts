// Tests classes without a version, whose state is stored as JSON.

import assert from "node:assert/strict";
import { add, type Command, QUIET_MS, scenario, V0 } from "./fixtures";

class SavesFields extends V0 {
  override save() {
    return { ...this };
  }
  override restore(saved: object) {
    Object.assign(this, saved);
  }
}

scenario("a class that saves all its fields saves no bindings", SavesFields, async (rig) => {
  await rig.group.propose(add("a"));
  await rig.fillLog();
  await rig.expect(["a"]);
  assert.deepEqual(JSON.parse(await rig.group.export()).state, { items: ["a"] });
});

class OwnNames extends SavesFields {
  declare env: unknown;
  alarm = false;
  status = "open";

  ctx() {
    return "own";
  }
  override apply() {
    this.env = this.ctx();
  }
}

scenario("a class keeps its own env, ctx and alarm", OwnNames, async (rig) => {
  await rig.fillLog();
  const { version, state } = JSON.parse(await rig.group.export());
  assert.deepEqual(state, { items: [], env: "own", alarm: false, status: "open" });
  assert.equal(version, 0);
});

for (const version of ["1.2.0", "2", 1.5, -1])
  scenario(`the version ${JSON.stringify(version)} is refused`, V0, async (rig) => {
    await rig.group.propose(add("a"));
    rig.deploy(Object.assign(class extends V0 {}, { version }));
    await assert.rejects(rig.group.read(), { code: "setup", message: /positive integer/ });
    rig.deploy(V0);
    await rig.expect(["a"]);
  });

class Large extends V0 {
  override apply({ op }: Command) {
    if (op === "add") this.items = [new Date(1), "x".repeat(2_000_000)];
    if (op === "set") this.items.push(new Set([1]));
  }
}

scenario("a large state with Dates is not copied for every check", V0, async (rig) => {
  let restores = 0;
  class Reviving extends Large {
    override restore([date, ...rest]: string[]) {
      restores++;
      this.items = [new Date(date!), ...rest];
    }
  }
  rig.deploy(Reviving);
  await rig.group.propose(add(0));
  await rig.problems();
  restores = 0;
  assert.equal(await rig.problems(), "");
  assert.equal(restores, 0);
  await rig.group.propose({ op: "set" });
  assert.match(await rig.problems(), /cannot be saved: state\[2\]/);
});

scenario(
  "a restore that loses Dates is reported even if the state is large",
  Large,
  async (rig, p) => {
    await rig.group.propose(add(0));
    await p.sleep(QUIET_MS);
    assert.match(await rig.problems(), /state\[0\] is different after save and restore/);
  },
);

class Stamped extends V0 {
  tags = new Set([1]);

  override apply(command: Command, time: number, version: number) {
    return super.apply({ ...command, value: new Date(time) }, time, version);
  }
  override save() {
    return { items: this.items, tags: this.tags };
  }
  /** JSON drops the members of the Set, but this rebuilds them. */
  override restore(saved: { items: unknown[] }) {
    this.items = saved.items;
  }
}

class FillsDefault extends V0 {
  override restore(saved: object[]) {
    this.items = saved.map((item) => ({ color: "red", ...item }));
  }
}

for (const Class of [Stamped, FillsDefault])
  scenario(`${Class.name} takes a snapshot only of a large log`, Class, async (rig) => {
    await rig.group.propose(add({}));
    await rig.fillLog();
    assert.deepEqual(rig.snapshotSlots(), [0, 0, 0]);
    assert.match(await rig.problems(), /^replica 0: state\S*\[0\]\S* is different/);
    await rig.fillLog(20);
    assert.ok(rig.snapshotSlots().every(Boolean));
    await rig.group.propose(add({}));
    assert.doesNotMatch(await rig.problems(), /cannot be saved|differs/);
    assert.equal(JSON.parse(await rig.group.export()).version, 0);
    assert.equal(rig.fact(0, "version"), 1);
  });
