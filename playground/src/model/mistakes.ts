// The known mistakes among the form's settings. Its search is too small to expose many of them, so
// its answer leads to the library's counterexample. The core decides which options are unsafe.

import type { Mistake } from "../engine/abi";
import { withKeyword } from "../engine/statements";
import type { Options } from "./settings";

export interface KnownMistake extends Mistake {
  /** Whether it only keeps a value from being chosen. */
  stalls?: boolean;
}

/** The options that are safe, but can get Paxos stuck, which no search of the form looks for. */
const STALLING: Mistake[] = [
  { option: "accept=above", scenario: "B-18", case: "strict", needs: "" },
  { option: "answer=once", scenario: "B-18", case: "repair", needs: "a lost promise" },
];

/** Returns the mistake to report. `unsafe` is the one that the core has found among the options. */
export function knownMistake(
  options: Options,
  unsafe: Mistake | undefined,
): KnownMistake | undefined {
  // The answer explains wrong quorums by their own sizes, which says more than another scenario.
  if (unsafe) return unsafe.option.includes("quorum=") ? undefined : unsafe;
  const words = Object.entries(options).map((option) => option.join("="));
  const stalling = STALLING.find(({ option }) => words.includes(option));
  return stalling && { ...stalling, stalls: true };
}

/** Returns the index of the `case` section in which a scenario shows a mistake. */
export function caseOf(mistake: Mistake, scenario: string): number {
  return withKeyword(scenario, "case").find((s) => s.args[0] === mistake.case)?.case ?? 0;
}
