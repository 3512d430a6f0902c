// Tests classes that were written for package 0.3, and do things that it allowed.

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
  static version = "1.2.0";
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

scenario("a class keeps its own env, ctx, alarm and version", OwnNames, async (rig, p) => {
  await rig.fillLog();
  const { version, state } = JSON.parse(await rig.group.export());
  assert.deepEqual(state, { items: [], env: "own", alarm: false, status: "open" });
  assert.equal(version, 0);
  assert.match(p.logs.join(), /version is ignored/);
});

scenario("a constructor that takes the context runs once per start", V0, async (rig) => {
  const contexts: object[] = [];
  class Parent extends V0 {
    constructor(state: object, env: object) {
      super(state, env);
      contexts.push(state);
    }
  }
  rig.deploy(class extends Parent {});
  await rig.group.propose(add("a"));
  await rig.fillLog();
  await rig.expect(["a"]);
  assert.ok(rig.snapshotSlots().every(Boolean));
  assert.equal(contexts.length, new Set(contexts).size);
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
    assert.match(await rig.problems(), /cannot be saved: state\[0\].*give the class a version/);
  },
);
