// The Workers that call the group during a run. They report every answer to the History.

import { serialize } from "node:v8";
import { type GroupClient, group } from "@synodlab/synod";
import type * as api from "@synodlab/synod/testing";
import { reason } from "../error";
import type { History, Outcome } from "./history";
import type { Call } from "./observed";
import type { Platform } from "./platform";

/** Only commands below this size are padded, so that the padding cannot exceed the size limit. */
const SMALL_BYTES = 1000;

export class Callers {
  /** The function that creates the client for each call. */
  client: typeof group = group;
  pausedUntil = 0;
  /** Whether replicas may run older code than a command needs. */
  mayBeOutdated = false;
  #maxPadding: number;
  #usesKeys: boolean;
  #calls = 0;

  constructor(
    protected platform: Platform,
    protected history: History,
    protected report: api.SimulationReport,
    public workload: api.Workload,
    public groupName: string,
  ) {
    this.#maxPadding = platform.random.pick([2000, 50_000]);
    this.#usesKeys = Reflect.get(workload.class, "version") > 0;
  }

  /** Returns a client that waits as long as possible. */
  get group(): GroupClient {
    return group(this.platform.namespace, this.groupName, { timeoutMs: 30_000 });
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
        if (scheduler.now >= this.pausedUntil)
          await (random.chance(0.6) ? this.propose(timeoutMs) : this.read(timeoutMs));
        await platform.sleep(1 + random.below(pauseMs));
      }
    });
  }

  #connect(timeoutMs: number): GroupClient {
    return this.client(this.platform.namespace, this.groupName, { timeoutMs });
  }

  /** Proposes a command, and reports whether it was acknowledged. */
  async propose(timeoutMs: number): Promise<boolean> {
    const client = this.#connect(timeoutMs);
    const { random } = this.platform;
    const [id, before] = [String(++this.#calls), this.history.acknowledged];
    const call: Call = { id, value: this.workload.command(random) };
    if (serialize(call).length < SMALL_BYTES)
      call.padding = "x".repeat(random.below(this.#maxPadding));
    // With an idempotency key, a repeated command must still be executed only once.
    const options = this.#usesKeys && random.chance(0.2) ? { key: id } : {};
    if (options.key) await this.#outcome(client.propose(call, options));
    const outcome = await this.#outcome(client.propose(call, options));
    if (!outcome) return false;
    this.history.proposed(id, before, outcome);
    this.report["error" in outcome ? "rejected" : "commands"]++;
    return true;
  }

  protected async read(timeoutMs: number): Promise<void> {
    const [id, before] = [String(++this.#calls), this.history.acknowledged];
    const { query } = this.workload;
    const call: Call = query ? { id, value: query(this.platform.random) } : { id, probe: true };
    const outcome = await this.#outcome(this.#connect(timeoutMs).read(call));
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
      // The error leaves out whatever may quote the state, and the replica has logged that.
      const log = code === "state" ? `\n${this.platform.logs.slice(-3).join("\n")}` : "";
      if (name === "GroupError") this.history.fail(`a call failed: ${reason(error)}${log}`);
      return { error: reason(error) };
    }
  }
}
