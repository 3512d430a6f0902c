// A simulation cannot go back, so an action in the past must run the scenario again. In a long run,
// a second core stays at the halfway point. No action then has to repeat more than half of the run.

import type { Core } from "../engine/core";
import type { Script } from "./script";

/** A shorter run is repeated quickly enough without a second core. */
const SHORTEST_RUN_MS = 20 * 60_000;
/** How far one request advances. It takes a few milliseconds, so it does not delay the frames. */
const SLICE_MS = 15_000;

export class Standby {
  private core: Core | undefined;
  /** The part of the script that the core has, or undefined if it has no run. */
  private script: Script | undefined;
  private at = 0;
  private work: Promise<void> | undefined;
  private stopped = false;

  constructor(private createCore: () => Core) {}

  /** Advances in the background to the middle of a run that has reached time `end`. */
  follow(script: Script, end: number): void {
    if (end < SHORTEST_RUN_MS || this.work || this.stopped) return;
    this.work = this.catchUp(script, end / 2).finally(() => (this.work = undefined));
  }

  /**
   * Prepares for a branch at time `at`. If the standby has not passed that time, this returns its
   * core with the new script, and keeps `current` instead. Call `reset` afterward.
   */
  async swap(current: Core, script: Script, at: number): Promise<Core | undefined> {
    await this.stop();
    if (!this.script || at < this.at || !(await this.extend(script))) return undefined;
    const ready = this.core;
    this.core = current;
    return ready;
  }

  /** Forgets the run. */
  async reset(): Promise<void> {
    await this.stop();
    this.script = undefined;
    this.at = 0;
    this.stopped = false;
  }

  private async stop(): Promise<void> {
    this.stopped = true;
    await this.work;
  }

  private async catchUp(script: Script, goal: number): Promise<void> {
    while (!this.stopped && this.at + SLICE_MS <= goal) {
      this.at += SLICE_MS;
      if (!(await this.extend(script.before(this.at)))) this.stopped = true;
    }
  }

  /** Gives the core the new lines of a script, runs it up to `this.at`, and reports success. */
  private async extend(script: Script): Promise<boolean> {
    const earlier = this.script;
    this.script = undefined;
    const added = earlier ? script.countAppended(earlier) : 0;
    if (added === undefined) return false;
    try {
      this.core ??= this.createCore();
      if (!earlier) await this.core.live("openLive", script.text());
      else if (added) await this.core.live("appendLive", script.text(), added);
      await this.core.live("frame", this.at, this.at, this.at);
    } catch {
      return false; // the run still works, and a branch repeats all of it
    }
    this.script = script;
    return true;
  }
}
