// Reads the verdict of a run for the page.

import type { Exploration, Verdict } from "./abi";
import type { Instance } from "./instance";

/** Returns the verdict of the open run. */
export function readVerdict(core: Instance): Verdict {
  core.call("verdict");
  return core.json() as Verdict;
}

/** Returns the size of the full search if one has begun, and otherwise that of the quick search. */
export function statesOf(x: Exploration): number {
  return (x.confirmation ?? x).states;
}
