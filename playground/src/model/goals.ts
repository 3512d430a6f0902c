// Puts the most common expectations into plain words, for the goals of an exercise.

import type { Expectation } from "../engine/abi";

/** How to say that a condition is true, and that it is false. `$1` and `$2` are its words. */
type Wording = [condition: RegExp, isTrue: string, isFalse: string];

const CONDITIONS: Wording[] = [
  [/^chosen (\S+)$/, "$1 is chosen", "$1 is not chosen"],
  [/^nothing chosen$/, "no value is chosen", "a value is chosen"],
  [/^breaks chosen-once$/, "two different values are chosen", ""],
  [/^chosen-once$/, "at most one value is chosen", ""],
  [/^breaks agree$/, "two nodes learn different values", ""],
  [/^breaks promise$/, "an acceptor breaks its promise", ""],
  [/^(\S+) accepted (\S+)$/, "$1 accepts $2 at some point", "$1 never accepts $2"],
  [/^(\S+) promised (\d+)$/, "$1 promises ballot $2", "$1 never promises ballot $2"],
  [
    /^(\S+) received (prepare|promise)((?: from \S+)?)$/,
    "$1 receives a $2$3",
    "$1 never receives a $2$3",
  ],
  [
    /^(\S+) received accept((?: from \S+)?)$/,
    "$1 receives an accept$2",
    "$1 never receives an accept$2",
  ],
  [/^(\S+) sent accept$/, "$1 sends an accept", "$1 never sends an accept"],
  [/^(\S+) is (up|down|paused)$/, "$1 is $2", "$1 is not $2"],
  [/^(\S+) leads$/, "$1 leads", "$1 does not lead"],
  [/^rounds = ([2-9]|\d\d+)$/, "exactly $1 ballots are started", ""],
  [/^rounds <= ([2-9]|\d\d+)$/, "at most $1 ballots are started", ""],
  [/^rounds >= ([2-9]|\d\d+)$/, "at least $1 ballots are started", ""],
];

/** The variables of single-value Paxos. Other protocols use these names differently. */
const VARIABLES: Wording[] = [
  [/^(\S+)\.accepted_value = (\S+)$/, "$1's last vote is for $2", "$1's last vote is not for $2"],
  [/^(\S+)\.accepted = ([1-9]\d*)$/, "$1's last vote is in ballot $2", ""],
  [/^(\S+)\.promised = ([1-9]\d*)$/, "$1's highest promise is for ballot $2", ""],
  [/^(\S+)\.value = (\S+)$/, "$1 has learned $2", "$1 has not learned $2"],
  [/^(\S+)\.v = (\S+)$/, "$1 proposes $2 in its latest ballot", ""],
];

/** These words stand for the absence of a value, or for any value. */
const NO_VALUE = / (nil|none|null|_|⊥|-1)$|^\*/;

/** Returns an `expect` line in plain words, or "" if there is no wording for it. */
export function goalInWords(line: string, hasBallots: boolean): string {
  const wordings = hasBallots ? [...CONDITIONS, ...VARIABLES] : CONDITIONS;
  const inWords = (claim: string): string => {
    const condition = claim.replace(/^not /, "");
    const wording = wordings.find(([pattern]) => pattern.test(condition));
    if (!wording || NO_VALUE.test(condition)) return "";
    const [pattern, isTrue, isFalse] = wording;
    return condition.replace(pattern, condition === claim ? isTrue : isFalse);
  };

  const claim = line.replace(/^expect /, "");
  const events = claim.split(" before ");
  if (events.length === 1) return inWords(claim);
  // A leading `not` negates the order of the events, and not the first one.
  if (claim.startsWith("not ")) return "";
  const sentences = events.map((event) => inWords(event).replace(" at some point", ""));
  return sentences.every(Boolean) ? sentences.join(" before ") : "";
}

/** Whether an expectation is about many runs, as in "in some run", so one run cannot decide it. */
export function isAboutManyRuns(e: Expectation): boolean {
  return /^(expect )?in (some run|no run|at least \d+ runs|\d+ runs?) /.test(e.text);
}
