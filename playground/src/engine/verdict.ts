// Reads the verdict of a run for the page.

import type { Exploration, Verdict } from "./abi";
import type { Instance } from "./instance";

/** Returns the verdict of the open run, with its violations explained in plain English. */
export function readVerdict(core: Instance): Verdict {
  const reword = (detail: string) => {
    core.call("reword", core.input(detail));
    return core.out();
  };
  core.call("verdict");
  const verdict = core.json() as Verdict;
  for (const check of verdict.checks) check.detail &&= reword(check.detail);
  for (const expectation of verdict.expectations)
    expectation.detail &&= expectation.detail.replace(
      /\bbreaks: (.*)/,
      (_, violation: string) => `violated: ${reword(violation)}`,
    );
  return verdict;
}

/** Returns the size of the full search if one has begun, and otherwise that of the quick search. */
export function statesOf(x: Exploration): number {
  return (x.confirmation ?? x).states;
}
