// Explains in plain words how a run goes wrong, and why Paxos does under the form's settings.

import {
  edited,
  isHeading,
  type Statement,
  settingOf,
  statementsOf,
  withKeyword,
  without,
} from "../engine/statements";
import type { Sizes } from "./settings";

/** The title of the run that "Watch it go wrong" opens. */
export const FAILURE_TITLE = "How Paxos goes wrong with these settings";

export const VARIED_FAILURE_TITLE = "A variation of a run that the search found";

/**
 * The last words of `quorumFlaw` and `fatalEnd`. Nothing else tells the page's explanation from a
 * user's in a link or a saved run, so these words are part of the stored format.
 */
const EXPLANATION_END =
  /(that chose a value|different values chosen|so both can be chosen|a guarantee of Paxos[^.]*)\.$/;

/** Returns the lines in which the search describes its run, without those that a user has added. */
export function findingOf(text: string): string[] {
  const about = withKeyword(text, "about").find((s) => EXPLANATION_END.test(s.args.join(" ")));
  const isFinding = (s: Statement): boolean =>
    s.isFinding ||
    s.line === about?.line ||
    s.keyword === "open" ||
    s.claims[0]?.kind === "breaks";
  return statementsOf(text)
    .filter(isFinding)
    .map((s) => s.source);
}

const titleOf = (text: string): string => settingOf(text, "title")?.args[0] ?? "";

/** Removes what the search claims about its run, which a change can make false. */
export function withoutFinding(text: string): string {
  if (titleOf(text) !== FAILURE_TITLE) return text;
  const finding = new Set(findingOf(text));
  return edited(text, (s) => {
    if (s.keyword === "title") return `title ${VARIED_FAILURE_TITLE}`;
    return finding.has(s.source) ? [] : undefined;
  });
}

/** Whether a search wrote the title and explanation of a text. */
export function isFromSearch(text: string): boolean {
  return titleOf(text) === FAILURE_TITLE || withKeyword(text, "about")[0]?.isFinding === true;
}

/** Whether every promise quorum shares an acceptor with every accept quorum. */
export function quorumsOverlap({ acceptors, promises, votes }: Sizes): boolean {
  return promises + votes > acceptors;
}

/** Says what follows from quorums that need not overlap. It returns "" if they always do. */
export function quorumFlaw(sizes: Sizes): string {
  if (quorumsOverlap(sizes)) return "";
  const { acceptors, promises, votes } = sizes;
  const voters = votes === 1 ? "the acceptor" : `the ${votes} acceptors`;
  return (
    `Because ${promises} + ${votes} is not more than ${acceptors}, a proposer can get its ` +
    `promises without hearing from ${voters} that chose a value.`
  );
}

/** Says why the end of a run is fatal, given the violated property and what that guarantees. */
export function fatalEnd(property: string, guarantee: string | undefined): string {
  if (property === "chosen-once") return "The run ends with two different values chosen.";
  if (property === "safe-proposal")
    return (
      "One value is chosen and another is proposed in a higher ballot, " +
      "so both can be chosen."
    );
  return `The run breaks a guarantee of Paxos${guarantee ? `: ${guarantee}` : ""}.`;
}

/** Replaces the title and description that the search wrote, which quote the scenario language. */
export function describedFailure(counterexample: string, explanation: string): string {
  const steps = without(counterexample, isHeading);
  const about = explanation && `about ${explanation}\n`;
  return `title ${FAILURE_TITLE}\n${about}${steps}`;
}
