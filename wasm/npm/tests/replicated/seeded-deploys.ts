// Runs seeded deploys under load. A faulty one must not contradict an acknowledged result, and its
// rollback must restore service. A correct one must not make any replica refuse.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Replicated } from "@synodlab/synod";
import type { Code } from "../../src/testing/object";
import { NODES, QUIET_MS, type Rig, run, SEED, SOAK } from "./fixtures";
import {
  BoxOffice,
  deployCorrectly,
  loggedRefusals,
  type Saved,
  seatsOn,
  versioned,
} from "./seats";

const Seats = seatsOn(Replicated);

class RenamedField extends Seats {
  override save() {
    return { places: this.seats, tickets: this.tickets };
  }
  override restore(saved: Saved & { places?: Saved["seats"] }) {
    super.restore({ ...saved, seats: saved.places ?? {} });
  }
}

class ChangedRule extends Seats {
  override sell(buyer: string, version: number) {
    this.tickets++;
    return super.sell(buyer, version);
  }
}

class OmittedField extends Seats {
  override save() {
    return { seats: this.seats };
  }
  override restore(saved: Saved) {
    this.seats = saved.seats;
  }
}

class BadRestore extends Seats {
  override restore(saved: Saved) {
    super.restore({ ...saved, seats: Object.fromEntries(Object.entries(saved.seats).slice(1)) });
  }
}

async function deployFaulty(
  rig: Rig,
  Good: Code,
  Faulty: Code,
  rolling: boolean,
  inLog: boolean,
) {
  const { platform } = rig;
  const office = new BoxOffice(rig);
  await office.order();
  await office.during(() => office.injectFaults(2));
  await office.order();
  await platform.sleep(QUIET_MS);
  // A new rule contradicts nothing unless it meets commands that are still in the log.
  if (inLog || platform.random.chance(0.5)) await office.order();

  await office.during(() => office.deploy(Faulty, rolling));
  assert.ok(!(await office.order()), "the faulty class answers");
  assert.match(office.refusals.at(-1)!, /differs.*roll back/);
  if (platform.random.chance(0.3)) await platform.sleep(QUIET_MS);

  await office.during(() => office.deploy(Good, platform.random.chance(0.5)));
  await office.expectService();
  assert.doesNotMatch(await rig.problems(), /does not answer/);
}

/** Odd seeds use a class with a version. */
function classFor(seed: number, Class: Code): Code {
  return seed % 2 ? versioned(Class) : Class;
}

for (const Faulty of [RenamedField, ChangedRule, OmittedField, BadRestore])
  for (const rolling of [false, true])
    for (let seed = SEED; seed < SEED + (SOAK ? 40 : 2); seed++) {
      const [Good, Bad] = [classFor(seed, Seats), classFor(seed, Faulty)];
      const how = rolling ? "rolling" : "at once";
      void test(`a faulty deploy is refused: ${Faulty.name}, ${how}, seed ${seed}`, () =>
        run(Good, (rig) => deployFaulty(rig, Good, Bad, rolling, Faulty === ChangedRule), seed));
    }

class NewRule extends Seats {
  override sell(buyer: string, version: number) {
    if (version >= 2) this.tickets++;
    return super.sell(buyer, version);
  }
}

class AddedProperty extends Seats {
  override save() {
    return { ...Object(super.save()), title: "Untitled" };
  }
}

for (let seed = SEED; seed < SEED + 4; seed++)
  void test(`two new replicas without a check do not outvote the old one, seed ${seed}`, () =>
    run(
      Seats,
      async (rig, p) => {
        const office = new BoxOffice(rig);
        await office.order();
        await p.sleep(QUIET_MS);
        // A replica has no check to repeat after it has caught up from a peer's snapshot.
        for (const node of [0, 1])
          rig.object(node).database.exec("DELETE FROM synod_facts WHERE name = ?", "check");

        rig.deploy(AddedProperty, [0, 1]);
        await office.order();
        await p.sleep(QUIET_MS);
        assert.deepEqual(loggedRefusals(rig), []);
      },
      seed,
    ));

for (const old of NODES)
  for (let seed = SEED; seed < SEED + 2; seed++)
    void test(`a deploy before the first check does not outvote replica ${old}, seed ${seed}`, () =>
      run(
        classFor(seed, Seats),
        async (rig, p) => {
          const office = new BoxOffice(rig);
          await office.order();

          rig.deploy(classFor(seed, AddedProperty), NODES.toSpliced(old, 1));
          await office.order();
          await p.sleep(QUIET_MS);
          assert.deepEqual(loggedRefusals(rig), []);
        },
        seed,
      ));

const [Seats1, Added1] = [versioned(Seats), versioned(AddedProperty)];
const CORRECT: Record<string, [first: Code, ...later: Code[]]> = {
  "restarts without a version": [Seats, Seats, Seats],
  "restarts with a version": [Seats1, Seats1, Seats1],
  "a first version": [Seats, Seats, Seats1],
  "a rule behind a version": [Seats1, Seats1, versioned(NewRule, 2)],
  "an added property without a version": [Seats, Seats, AddedProperty],
  "an added property, and its rollback": [Seats1, Added1, Seats1],
};

const plans = Object.entries(CORRECT);
for (let seed = SEED; seed < SEED + (SOAK ? 1000 : plans.length); seed++) {
  const [name, [first, ...later]] = plans[seed % plans.length]!;
  void test(`a correct deploy is never refused: ${name}, seed ${seed}`, () =>
    run(first, (rig) => deployCorrectly(rig, later), seed));
}
