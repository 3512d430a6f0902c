// The worker's operations on a live run, which advances with the page's clock and accepts new
// statements while it runs. Times are in milliseconds.

import type { Account, Fault } from "./abi";
import { Progress } from "./core.gen";
import type { Instance } from "./instance";

/** Throws the core's error message if a call failed. */
function check(core: Instance, result: number): void {
  if (result !== 1) throw new Error((core.json() as { errors: Fault[] }).errors[0]?.text);
}

export const liveOperations = {
  openLive(core: Instance, text: string): void {
    check(core, core.call("openlive", core.input(text)));
  },

  /** Applies the last `count` statements of `text`, which is the run's whole scenario. */
  appendLive(core: Instance, text: string, count: number): void {
    check(core, core.call("appendlive", core.input(text), count));
  },

  /**
   * Advances the run to a time if it is not there yet, and returns the Frame of that moment as
   * JSON. A string reaches the page faster than hundreds of small objects would.
   */
  frame(core: Instance, at: number, from: number, to: number): { json: string; over: boolean } {
    const over = core.call("advancelive", at) !== Progress.Running;
    check(core, core.call("frame", at, from, to));
    return { json: core.out(), over };
  },

  /** Tells the run so far. The scenario's lines from `firstAction` on are the visitor's actions. */
  account(core: Instance, firstAction: number): Account {
    check(core, core.call("account", firstAction));
    return core.json() as Account;
  },

  /** Returns the earliest simulated time at which `frame` includes the given event. */
  eventTime(core: Instance, event: number): number {
    return core.call("eventtime", event);
  },
};

export type LiveOperations = typeof liveOperations;

/** The arguments of an operation that the page supplies. */
export type LiveArguments<Name extends keyof LiveOperations> =
  Parameters<LiveOperations[Name]> extends [Instance, ...infer Rest] ? Rest : never;
