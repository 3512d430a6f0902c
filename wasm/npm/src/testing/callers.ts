// The Workers that call the group during a run. They report every answer to the History.

import { serialize } from "node:v8";
import { type Group, group } from "@synodlab/synod";
import type * as api from "@synodlab/synod/testing";
import { reason } from "../error";
import type { History, Outcome } from "./history";
import type { Call } from "./observed";
import type { Platform } from "./platform";

/** Only commands below this size are padded, so that the padding cannot exceed the size limit. */
const SMALL_BYTES = 1000;
const MAX_PADDING = 50_000;

export class Callers {
  /** The function that creates the client for each call. */
  client: typeof group = group;
  pausedUntil = 0;
  /** Whether replicas may run older code than a command needs. */
  mayBeOutdated = false;
  #calls = 0;
  #onCommand = () => {};

  constructor(
    private platform: Platform,
    private history: History,
    private report: api.SimulationReport,
    public workload: api.Workload,
    public groupName: string,
  ) {}

  /** Returns a client that waits as long as possible. */
  get group(): Group {
    return group(this.platform.namespace, this.groupName, { timeoutMs: 30_000 });
  }

  /** Waits until the next command is acknowledged. */
  nextCommand(): Promise<void> {
    const { scheduler } = this.platform;
    const { actor } = scheduler;
    return new Promise((resume) => {
      this.#onCommand = () => scheduler.after(0, resume, actor);
    });
  }

  /** Makes a read that must succeed, and that must see all acknowledged commands. */
  async probe(): Promise<void> {
    const [id, before] = [String(++this.#calls), this.history.acknowledged];
    const result = await this.group.read({ id, probe: true } satisfies Call);
    this.history.read(id, before, { result });
  }

  /** Makes one call after another from a new host, for as long as `going` returns true. */
  run(name: string, going: () => boolean): Promise<void> {
    const { platform } = this;
    const { random, scheduler } = platform;
    const pauseMs = random.pick([100, 400, 1500]);
    return platform.spawn({ name, skewMs: random.below(2000) - 1000 }, async () => {
      while (going()) {
        const timeoutMs = random.pick([1000, 5000]);
        const client = this.client(platform.namespace, this.groupName, { timeoutMs });
        await (random.chance(0.6) ? this.#propose(client) : this.#read(client));
        await platform.sleep(Math.max(random.below(pauseMs), this.pausedUntil - scheduler.now));
      }
    });
  }

  async #propose(client: Group): Promise<void> {
    const { random } = this.platform;
    const [id, before] = [String(++this.#calls), this.history.acknowledged];
    const value = this.workload.command(random);
    const padding = "x".repeat(
      serialize(value).length < SMALL_BYTES ? random.below(MAX_PADDING) : 0,
    );
    const outcome = await this.#outcome(client.propose({ id, value, padding } satisfies Call));
    if (!outcome) return;
    this.history.proposed(id, before, outcome);
    this.report["error" in outcome ? "rejected" : "commands"]++;
    this.#onCommand();
  }

  async #read(client: Group): Promise<void> {
    const [id, before] = [String(++this.#calls), this.history.acknowledged];
    const { query } = this.workload;
    const call: Call = query ? { id, value: query(this.platform.random) } : { id, probe: true };
    const outcome = await this.#outcome(client.read(call));
    if (!outcome) return;
    this.history.read(id, before, outcome);
    this.report.reads++;
  }

  /** Returns the outcome of a call, or undefined if a fault or a deploy has prevented one. */
  async #outcome(call: Promise<unknown>): Promise<Outcome | undefined> {
    try {
      return { result: await call };
    } catch (error) {
      const { name, code } = Object(error);
      if (name === "UnavailableError") return undefined;
      if (name === "GroupError" && code === "outdated" && this.mayBeOutdated) return undefined;
      if (name === "GroupError") this.history.fail(`a call failed: ${reason(error)}`);
      return { error: reason(error) };
    }
  }
}
