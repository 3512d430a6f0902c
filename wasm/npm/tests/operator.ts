// A run of the simulation in which an operator moves, recovers, exports and destroys the group.

import type { Workload } from "@synodlab/synod/testing";
import { FAULTS, type Faults } from "../src/testing/faults";
import { Trial } from "../src/testing/trial";

/** All timers of the simulated class have run after this long. */
const TIMERS_MS = 15_000;

export class OperatedTrial extends Trial {
  /** A move that began during the faults, and that may have to be repeated. */
  #move: { attempt: Promise<unknown>; repeat(): Promise<void> } | undefined;

  protected override faults: Faults = {
    ...FAULTS,
    "inspect the group of": () => {
      void Promise.allSettled([this.callers.group.status(), this.callers.group.export()]);
    },
    "if all replicas vote, move": (_, object) => {
      if (!this.whole) return;
      this.whole = false;
      const [node, location] = [this.objects.indexOf(object), this.random.pick(["weur", "apac"])];
      const repeat = () => this.callers.group.move(node, location);
      this.#move = { attempt: Promise.allSettled([repeat()]), repeat };
    },
  };

  protected override async checkRecovery(deployed: Workload): Promise<void> {
    if (this.#move) {
      await this.#move.attempt;
      await this.#interrupt("finish the move", this.#move.repeat);
      this.#move = undefined;
    }
    await super.checkRecovery(deployed);
    if (!this.history.acknowledged || this.random.chance(0.5)) return;
    // A timer that fired during these operations could rightly run again, at another time.
    await this.platform.sleep(TIMERS_MS);
    await super.checkRecovery(deployed);
    await (this.random.chance(0.5) ? this.#recoverFromOne() : this.#switchToCopy());
    await super.checkRecovery(deployed);
  }

  async #recoverFromOne(): Promise<void> {
    const survivor = this.random.below(3);
    for (const object of this.objects.toSpliced(survivor, 1)) object.wipe();
    await this.#interrupt(`recover from ${survivor}`, () => this.callers.group.recover(survivor));
  }

  async #switchToCopy(): Promise<void> {
    const { callers, platform } = this;
    const backup = await callers.group.export();
    await this.#interrupt("destroy the group", () => callers.group.destroy());
    callers.groupName += "+";
    this.objects = [0, 1, 2].map((node) => platform.object(`${callers.groupName}/${node}`));
    await this.#interrupt("import its backup", () => callers.group.import(backup));
  }

  /** Evicts objects during an operation. If it fails, then repeating it must succeed. */
  async #interrupt(name: string, operation: () => Promise<void>): Promise<void> {
    const { platform, random, history } = this;
    history.note(name);
    const evictions = this.objects.map(async (object) => {
      await platform.sleep(random.below(random.pick([50, 500, 5000])));
      history.note(`evict ${object.name}`);
      object.evict({ silently: random.chance(0.3) });
    });
    const [first] = await Promise.allSettled([operation(), ...evictions]);
    if (first.status === "fulfilled") return;
    history.note(`${name} again, after ${first.reason}`);
    await operation();
  }
}
