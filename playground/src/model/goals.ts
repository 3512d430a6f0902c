// Puts the most common expectations into plain words, for the goals of an exercise.

import type { Expectation } from "../engine/abi";
import { type Claim, statementOf } from "../engine/statements";

/** How to say that a claim is true and, if there is a way, that it is false. */
type Wording = [isTrue: string, isFalse?: string];

const PROPERTIES: Record<string, string> = {
  "breaks chosen-once": "two different values are chosen",
  "holds chosen-once": "at most one value is chosen",
  "breaks agree": "two nodes learn different values",
  "breaks promise": "an acceptor breaks its promise",
};
const MESSAGES: Record<string, string> = {
  prepare: "a prepare",
  promise: "a promise",
  accept: "an accept",
};
const BOUNDS: Record<string, string> = { "=": "exactly", "<=": "at most", ">=": "at least" };

/** These words stand for the absence of a value, or for any value. */
const NO_VALUES = ["nil", "none", "null", "_", "⊥", "-1"];

/** `isOrdered` says that the claim is one side of `before`. */
function wordingOf(claim: Claim, isOrdered: boolean): Wording {
  const { kind, node, name, operator, value, peer } = claim;
  const message = `${MESSAGES[name]}${peer && ` from ${peer}`}`;
  if (kind === "chosen") return [`${value} is chosen`, `${value} is not chosen`];
  if (kind === "nothing chosen") return ["no value is chosen", "a value is chosen"];
  if (kind === "accepted")
    return [
      `${node} accepts ${value}${isOrdered ? "" : " at some point"}`,
      `${node} never accepts ${value}`,
    ];
  if (kind === "promised" && Number(value) >= 0)
    return [`${node} promises ballot ${value}`, `${node} never promises ballot ${value}`];
  if (kind === "received" && Object.hasOwn(MESSAGES, name))
    return [`${node} receives ${message}`, `${node} never receives ${message}`];
  if (kind === "sent" && name === "accept" && !peer)
    return [`${node} sends an accept`, `${node} never sends an accept`];
  if (kind === "is") return [`${node} is ${value}`, `${node} is not ${value}`];
  if (kind === "leads") return [`${node} leads`, `${node} does not lead`];
  if (kind === "figure" && name === "rounds" && BOUNDS[operator] && Number(value) > 1)
    return [`${BOUNDS[operator]} ${value} ballots are started`];
  return [PROPERTIES[`${kind} ${name}`] ?? ""];
}

/** Words a variable of single-value Paxos. Other protocols use these names differently. */
function variableWording({ node, name, value }: Claim): Wording {
  if (name === "accepted_value")
    return [`${node}'s last vote is for ${value}`, `${node}'s last vote is not for ${value}`];
  if (name === "value")
    return [`${node} has learned ${value}`, `${node} has not learned ${value}`];
  if (name === "v") return [`${node} proposes ${value} in its latest ballot`];
  const isBallot = Number(value) > 0;
  if (name === "accepted" && isBallot) return [`${node}'s last vote is in ballot ${value}`];
  if (name === "promised" && isBallot)
    return [`${node}'s highest promise is for ballot ${value}`];
  return [""];
}

/** Returns an `expect` line in plain words, or "" if there is no wording for it. */
export function goalInWords(line: string, hasBallots: boolean): string {
  const { claims, isTimed, isAboutManyRuns } = statementOf(line);
  if (isTimed || isAboutManyRuns) return "";
  const sentences = claims.map((claim) => {
    if (claim.isNarrowed || NO_VALUES.includes(claim.value)) return "";
    const isVariable = hasBallots && claim.kind === "variable" && claim.operator === "=";
    const [isTrue, isFalse] = isVariable
      ? variableWording(claim)
      : wordingOf(claim, claims.length > 1);
    return claim.not ? isFalse : isTrue;
  });
  return sentences.every(Boolean) ? sentences.join(" before ") : "";
}

/** Whether an expectation is about many runs, as in "in some run", so one run cannot decide it. */
export function isAboutManyRuns(e: Expectation): boolean {
  return statementOf(e.text).isAboutManyRuns;
}
