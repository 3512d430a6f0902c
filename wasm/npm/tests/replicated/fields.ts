// Tests the manual's recipe for adding a field, on groups of every age.

import assert from "node:assert/strict";
import { Replicated } from "@synodlab/synod";
import { add, type Command, NODES, QUIET_MS, scenario } from "./fixtures";

interface Saved {
  items: unknown[];
  title?: string | undefined;
}

class Unversioned extends Replicated<Command> {
  items: unknown[] = [];

  apply({ value }: Command): void {
    this.items.push(value);
  }
  save(_version: number): Saved {
    return { items: this.items };
  }
  restore(saved: Saved): void {
    this.items = saved.items;
  }
}

class Untitled extends Unversioned {
  static version = 1;
  static versionOf = ({ op }: Command) => ({ add: 1 })[op];
}

class Recipe extends Unversioned {
  static version = 2;
  static versionOf = ({ op }: Command) => ({ add: 1, rename: 2 })[op];
  title: string | undefined;

  override apply(command: Command): void {
    if (command.op === "rename") this.title = String(command.value);
    else super.apply(command);
  }
  override query(): unknown[] {
    return [this.title ?? "Untitled", ...this.items];
  }
  override save(_version: number): Saved {
    return { items: this.items, title: this.title };
  }
  override restore(saved: Saved): void {
    this.items = saved.items;
    this.title = saved.title;
  }
}

/** Makes the usual mistake of saving the default at the old version. */
class Defaulting extends Recipe {
  override title = "Untitled";

  override restore(saved: Saved): void {
    super.restore({ title: "Untitled", ...saved });
  }
}

/** Suits the groups of Untitled, but not those that Defaulting has created. */
class Conditional extends Defaulting {
  override save(version: number): Saved {
    return version >= 2 ? super.save(version) : { items: this.items };
  }
}

const RENAME: Command = { op: "rename", value: "Opera" };

for (const history of [
  [Recipe],
  [Unversioned],
  [Untitled],
  [Defaulting],
  [Conditional],
  [Recipe, Untitled],
  [Untitled, Recipe, Untitled],
  [Untitled, Defaulting],
  [Untitled, Defaulting, Conditional],
])
  for (const ms of [0, QUIET_MS])
    scenario(
      `a field can be added after ${history.map(({ name }) => name)}, for ${ms} ms each`,
      history[0]!,
      async (rig, p) => {
        for (const [i, Class] of history.entries()) {
          rig.deploy(Class);
          await rig.group.propose(add(i));
          await rig.problems();
          await p.sleep(ms);
        }
        rig.deploy(Recipe);
        await rig.expect(["Untitled", ...history.keys()]);
        await rig.group.propose(RENAME);
        await p.sleep(QUIET_MS);
        await rig.expect(["Opera", ...history.keys()]);
      },
    );

scenario("a field can be added to one object at a time", Untitled, async (rig) => {
  for (const node of NODES) {
    await rig.group.propose(add(node));
    rig.deploy(Recipe, [node]);
    assert.doesNotMatch(await rig.problems(), /differ/);
  }
  await rig.group.propose(RENAME);
  await rig.expect(["Opera", ...NODES]);
});

for (const [Old, New] of [
  [Untitled, Defaulting],
  [Defaulting, Conditional],
] as const)
  scenario(`the refusal of ${New.name} points to the recipe`, Old, async (rig, p) => {
    await rig.group.propose(add("a"));
    await p.sleep(QUIET_MS);
    rig.deploy(New);
    await assert.rejects(rig.group.propose(RENAME), {
      code: "state",
      message: /"Adding a field"/,
    });
    rig.deploy(Recipe);
    await rig.group.propose(RENAME);
    await rig.expect(["Opera", "a"]);
  });

for (const Dropping of [Conditional, Untitled])
  scenario(`${Dropping.name} may drop a saved default`, Defaulting, async (rig, p) => {
    await rig.group.propose(add("a"));
    await p.sleep(QUIET_MS);
    rig.deploy(Dropping);
    await rig.group.propose(add("b"));
    rig.deploy(Recipe);
    await rig.expect(["Untitled", "a", "b"]);
  });
