// One run of the simulation. It has several rounds. In each, callers use the group while faults
// strike and code is deployed. Then the faults end, and the group must recover completely.

import type * as api from "@synodlab/synod/testing";
import { RESTART_AFTER_DESTROY } from "../group/common/errors";
import { REFUSAL } from "../group/replica/audit";
import { Callers } from "./callers";
import { FAULTS, type Faults } from "./faults";
import { History } from "./history";
import type { Code, SimulatedObject } from "./object";
import { observed } from "./observed";
import { Platform } from "./platform";
import type { Random } from "./random";

const ROUND_MS = 12_000;
/** After this long without faults and calls, the objects must have been evicted. */
const IDLE_MS = 40_000;
const REPAIR_MS = 30_000;
const CALLERS = 4;
const DAY_MS = 86_400_000;
/** The times that a group with timers is left alone, and the alarms that may ring in each. */
const [SKIPPED_DAYS, ALARMS_PER_SKIP] = [[1, 1, 6, 24], 3];
/** The commands that fill a group before it sleeps, and the time that it needs to fall asleep. */
const [COMMANDS_BEFORE_SLEEP, BEFORE_DEPLOY_MS] = [40, 6000];
const SHOWN_STEPS = 12;

export interface Plan {
  seed: number;
  first: api.Workload;
  next: api.Workload;
}

export class SimulationError extends Error implements api.SimulationError {
  override name = "SimulationError";
  #steps: string[];

  constructor(
    readonly seed: number,
    failure: string,
    steps: string[],
  ) {
    const last = steps.slice(-SHOWN_STEPS).join("\n  ");
    const repeat = `To repeat this run, pass { seed: ${seed}, runs: 1 }.`;
    super(`seed ${seed}: ${failure}\n${repeat} Its last steps were:\n  ${last}`);
    this.#steps = steps;
  }

  /** This is a getter so that test runners do not print hundreds of steps. */
  get steps(): string[] {
    return this.#steps;
  }
}

export function emptyReport(): api.SimulationReport {
  return { commands: 0, rejected: 0, reads: 0, faults: 0, restores: 0 };
}

/** Runs a trial, adds its counts to the report, and throws a SimulationError if it fails. */
export function runTrial(plan: Plan, report: api.SimulationReport, Kind = Trial): Promise<Trial> {
  return Platform.run({ seed: plan.seed, code: plan.first.class }, async (platform) => {
    const trial = new Kind(platform, plan, report);
    const { history } = trial;
    await trial.run().catch((error: unknown) => history.fail(String(error)));
    // The callers do not notice one replica's refusal, because they ask the other two.
    const refusal = platform.logs.find((line) => line.includes(REFUSAL));
    if (refusal) history.fail(refusal);
    if (history.failure) throw new SimulationError(plan.seed, history.failure, history.steps);
    return trial;
  });
}

export class Trial {
  readonly random: Random;
  readonly history: History;
  readonly callers: Callers;
  /** The objects that hold the group's replicas. */
  objects: SimulatedObject[];
  protected faults: Faults = FAULTS;
  /** Whether all three replicas are known to vote, so that the group can lose one of them. */
  protected allReplicasVote = false;
  #codes: Map<api.Workload, Code>;

  constructor(
    readonly platform: Platform,
    protected plan: Plan,
    private report: api.SimulationReport,
  ) {
    const { random, network, scheduler } = platform;
    this.random = random;
    this.history = new History(scheduler);
    this.callers = this.createCallers(`group${plan.seed}`);
    this.#codes = new Map([plan.first, plan.next].map((w) => [w, this.createCode(w)]));
    platform.deploy(this.#codes.get(plan.first)!);
    this.objects = [0, 1, 2].map((node) => platform.object(`${this.callers.groupName}/${node}`));

    const [latency, commit] = [random.pick([1, 10, 40, 100]), random.pick([1, 10, 50])];
    network.latencyMs = () => latency * (0.5 + random.fraction());
    network.bytesPerMs = random.pick([2500, 125_000]);
    platform.commitMs = () => commit * (0.5 + random.fraction()) * (random.chance(0.01) ? 10 : 1);
  }

  protected createCallers(groupName: string): Callers {
    return new Callers(this.platform, this.history, this.report, this.plan.first, groupName);
  }

  protected createCode(workload: api.Workload): Code {
    return observed(workload, this.history, this.report);
  }

  async run(): Promise<void> {
    const { first, next } = this.plan;
    await this.checkRecovery(first);
    if (await this.deployToNewGroup()) await this.round(first, first);
    await this.round(next, first);
    await this.round(first, first);
    await this.round(next, next);
    await this.checkIdle();
    await this.skipDays();
    await this.checkEachPair();
  }

  /**
   * Deploys and rolls back before the first snapshot, so that each class replays the whole log. It
   * reports whether the group still accepts the first class.
   */
  protected async deployToNewGroup(): Promise<boolean> {
    const { first, next } = this.plan;
    await this.callers.propose(REPAIR_MS);
    // Without versionOf, a timer that runs in the new class raises the version, like any command.
    const mayRise = this.#hasTimers() && !("versionOf" in next.class);
    await this.deployAndRead(next);
    try {
      await this.deployAndRead(first);
      return true;
    } catch (error) {
      if (!mayRise || Object(error).code !== "outdated") throw error;
      await this.deployAndRead(next);
      return false;
    }
  }

  protected async deployAndRead(workload: api.Workload): Promise<void> {
    this.history.note(`${workload === this.plan.first ? "roll back" : "deploy to"} all objects`);
    this.platform.deploy(this.#codes.get(workload)!);
    await this.callers.probe();
  }

  #hasTimers(): boolean {
    return this.platform.objects().some((object) => object.alarm !== undefined);
  }

  /** Gradually deploys the class of `target`, while the callers change to the calls of `calls`. */
  protected async round(target: api.Workload, calls: api.Workload): Promise<void> {
    const { platform, random, callers, history } = this;
    const end = platform.scheduler.now + ROUND_MS;
    const going = () => platform.scheduler.now < end && !history.failure;
    const sometime = (step: () => void) => platform.sleep(random.below(ROUND_MS / 2)).then(step);
    platform.code = this.#codes.get(target)!;
    callers.mayBeOutdated ||= target.class !== this.plan.first.class;
    await Promise.all([
      ...Array.from({ length: CALLERS }, (_, i) => callers.run(`caller ${i}`, going)),
      ...platform.objects().map((object) => sometime(() => this.#deploy(object))),
      sometime(() => {
        callers.workload = calls;
      }),
      sometime(() => this.loseStorage()),
      this.#injectFaults(going),
    ]);
    platform.network.heal();
    history.note("all faults end");
    const abort = platform.aborts.find((reason) => reason !== RESTART_AFTER_DESTROY);
    if (abort) history.fail(`an object aborted itself: ${abort}`);
    if (history.failure) throw new Error(history.failure);
    // After a rollback, the group may rightly refuse to work until the next deploy.
    if (target !== this.plan.next && callers.mayBeOutdated) return;
    if (!(await callers.propose(REPAIR_MS)))
      throw new Error("the group executes no commands, although all faults have ended");
    await this.checkRecovery(target);
  }

  #deploy(object: SimulatedObject): void {
    if (object.code === this.platform.code) return;
    const verb =
      this.platform.code === this.#codes.get(this.plan.next) ? "deploy to" : "roll back";
    this.history.note(`${verb} ${object.name}`);
    object.code = this.platform.code;
    object.evict();
  }

  protected loseStorage(): void {
    if (!this.allReplicasVote || this.random.chance(0.5)) return;
    const object = this.random.pick(this.objects);
    this.allReplicasVote = false;
    this.history.note(`delete the storage of ${object.name}`);
    this.report.faults++;
    object.wipe();
  }

  async #injectFaults(going: () => boolean): Promise<void> {
    const { platform, random, history } = this;
    while (going()) {
      const [name, inject] = random.pick(Object.entries(this.faults));
      const object = random.pick(this.objects);
      platform.network.refuses = random.chance(0.5);
      history.note(`${name} ${object.name}`);
      this.report.faults++;
      await inject(this, object);
      await platform.sleep(random.below(random.pick([100, 1000, 3000])));
      if (random.chance(0.7)) continue;
      history.note("repair the network");
      platform.network.heal();
    }
  }

  /** Checks that the group answers, and that all replicas soon vote and have the same state. */
  protected async checkRecovery(_deployed: api.Workload): Promise<void> {
    const { platform, callers } = this;
    await callers.probe();
    for (const deadline = platform.scheduler.now + REPAIR_MS; ; await platform.sleep(1000)) {
      const { problems, replicas } = await callers.group.status();
      this.objects = replicas.map((replica) => platform.object(replica.object));
      if (!problems.length) break;
      if (platform.scheduler.now > deadline) throw new Error(problems.join("; "));
    }
    this.allReplicasVote = true;
  }

  protected async checkIdle(): Promise<void> {
    const { platform } = this;
    await platform.sleep(IDLE_MS);
    // A class with timers has a reason to wake up.
    if (this.#hasTimers()) return;
    await platform.sleep(IDLE_MS);
    const awake = platform.objects().find((object) => object.instance);
    if (awake) this.history.fail(`${awake.name} stays awake although the group is idle`);
  }

  /** Lets a month pass, so that daily, weekly and monthly timers run. */
  protected async skipDays(): Promise<void> {
    const { platform, history } = this;
    const nextAlarm = () => Math.min(...this.objects.map((object) => object.alarm ?? Infinity));
    for (const days of nextAlarm() < Infinity ? SKIPPED_DAYS : []) {
      history.note(`skip ${days} days`);
      const end = Date.now() + days * DAY_MS;
      for (let i = 0; i < ALARMS_PER_SKIP && nextAlarm() < end; i++)
        await platform.sleep(Math.max(0, nextAlarm() - Date.now()) + ROUND_MS);
      // A frequent timer would take too long. It catches up instead, as it does after an outage.
      for (const object of nextAlarm() < end ? this.objects : []) {
        object.evict();
        object.setAlarm(undefined);
      }
      await platform.sleep(end - Date.now());
      await this.callers.propose(REPAIR_MS);
      await this.checkRecovery(this.plan.next);
      if (history.failure) return;
    }
  }

  /** Checks that any two objects have all acknowledged commands in their storage. */
  protected async checkEachPair(): Promise<void> {
    const { network } = this.platform;
    for (const { name } of this.objects) {
      this.history.note(`restart all objects, and read without ${name}`);
      this.platform.deploy(this.platform.code);
      network.isolate(name);
      await this.callers.probe();
      network.heal();
    }
  }
}

/** Deploys onto a sleeping group that holds data, so that the next class finds only a snapshot. */
export class SleepingTrial extends Trial {
  override async run(): Promise<void> {
    const { platform, callers, history, plan } = this;
    for (let i = 0; i < COMMANDS_BEFORE_SLEEP; i++) await callers.propose(REPAIR_MS);
    history.note("let the group fall asleep");
    await platform.sleep(BEFORE_DEPLOY_MS);
    history.checksRestore = true;
    await this.deployAndRead(plan.next);
    callers.workload = plan.next;
    await callers.propose(REPAIR_MS);
    await this.checkRecovery(plan.next);
  }
}
