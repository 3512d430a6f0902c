// Explains what holds single-value Paxos back: a rejected ballot, a restart that loses state, and
// an acceptor that is silent because it has lost its disk.

import { Kind, Note } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import { acrossRestart, type Memory, memoryBefore, restartsOf, wipesOf } from "./memory";
import { type Narrator, number, secondPerson } from "./narration";
import { startOfStep } from "./navigation";
import { hasBallots, isMessage, listOf } from "./reasons";

/** Describes event i in full sentences if it is such a setback, and otherwise returns "". */
export function setbackAt(narrator: Narrator, i: number): string {
  const { trace, describe } = narrator;
  if (!hasBallots(describe)) return "";
  if (isRejection(narrator, i)) return secondPerson(rejection(narrator, i));
  if (trace.kind(i) === Kind.Restart) return secondPerson(restart(narrator, i));
  if (!isIgnored(narrator, i)) return "";
  return (
    `${narrator.title(trace.node(i))} ignores ${narrator.label(i)}, ` +
    "because it has lost its disk and no longer votes."
  );
}

export function isRejection({ trace, describe }: Narrator, i: number): boolean {
  return trace.kind(i) === Kind.Note && trace.note(i) === Note.Refuses && hasBallots(describe);
}

function rejection(narrator: Narrator, i: number): string {
  const { trace } = narrator;
  const [ballot, promised] = [trace.ballot(i), trace.vBallot(i)];
  const [acceptor, proposer] = [narrator.title(trace.node(i)), narrator.node(trace.to(i))];
  const rejects = `${acceptor} rejects ballot ${number(ballot)} from ${proposer}`;
  const all = promised > ballot ? equalRejections(narrator, i) : [];
  if (all.length > 1)
    return (
      `${listOf(all)} reject ballot ${ballot} from ${proposer}, ` +
      `because they have promised ballot ${promised}.`
    );
  if (promised > ballot) return `${rejects}, because it has promised ballot ${promised}.`;
  if (promised !== ballot) return `${rejects}, which it has not promised.`;
  const message = narrator.label(trace.cause(i));
  return `${acceptor} rejects ${message} from ${proposer}, having already promised that ballot.`;
}

/** Names the acceptors that have made the rejection of event i in its step, up to that event. */
function equalRejections(narrator: Narrator, i: number): string[] {
  const { trace } = narrator;
  const names = new Set<string>();
  for (let e = startOfStep(trace, i); e <= i; e++) {
    const isEqual = (["ballot", "vBallot", "to"] as const).every(
      (f) => trace[f](e) === trace[f](i),
    );
    if (isEqual && isRejection(narrator, e)) names.add(narrator.title(trace.node(e)));
  }
  return [...names];
}

const overtaken = new EventIndex((t, i) =>
  t.note(i) === Note.Refuses && t.vBallot(i) > t.ballot(i)
    ? `${t.ballot(i)} ${t.to(i)}`
    : undefined,
);

/** Returns a sentence to append to a ballot's first rejection, which alone would not stop it. */
export function laterRejections(narrator: Narrator, i: number): string {
  const { trace } = narrator;
  const all = overtaken.find(trace, `${trace.ballot(i)} ${trace.to(i)}`);
  const [, ...others] = new Set(all.map((e) => narrator.title(trace.node(e))));
  if (all[0] !== i || !others.length) return "";
  return ` ${listOf(others)} ${others.length > 1 ? "refuse" : "refuses"} it too.`;
}

/** Whether a node stays out of all ballots after `position` events, because it lost its disk. */
export function staysOut({ trace, describe }: Narrator, node: number, position: number): boolean {
  const wasWiped = wipesOf.find(trace, node, position).length > 0;
  return wasWiped && hasBallots(describe) && describe.code!.options.wiped !== "votes";
}

function abstains(narrator: Narrator, i: number): boolean {
  return staysOut(narrator, narrator.trace.node(i), i);
}

/** Whether event i delivers a request to an acceptor that no longer answers. */
export function isIgnored(narrator: Narrator, i: number): boolean {
  const delivers = (name: string) => isMessage(narrator, i, Kind.Deliver, name);
  return (delivers("prepare") || delivers("accept")) && abstains(narrator, i);
}

/** Compares the node's state with that before its crash, so it holds whatever caused a loss. */
function restart(narrator: Narrator, i: number): string {
  const node = narrator.trace.node(i);
  const memory = acrossRestart(narrator, i);
  const before = factsIn(memory.before);
  const lost = before.filter((fact) => !factsIn(memory.after).includes(fact));
  const disk = memory.wasWiped ? " with an empty disk" : "";
  const restarts = `${narrator.title(node)} restarts${disk}`;
  const silence = abstains(narrator, i) ? whySilent(narrator, node) : "";
  if (lost.length) return `${restarts}, and has forgotten ${listOf(lost)}.${silence}`;
  if (before.length) return `${restarts} from its disk, with ${listOf(before)}.${silence}`;
  return `${restarts}.${silence}`;
}

/**
 * Describes the violation at event i if it is a vote against a promise that a restart has erased.
 * The checker's own sentence would suggest that the acceptor has ignored its promise.
 */
export function forgottenPromise(narrator: Narrator, i: number): string {
  const { trace, describe } = narrator;
  const vote = trace.cause(i);
  const isBreach = trace.note(i) === "promise" && trace.kind(vote) === Kind.Accept;
  if (!isBreach || !hasBallots(describe)) return "";
  const ballot = trace.ballot(vote);
  if (memoryBefore(narrator, vote).promised > ballot) return "";
  const promised = restartsOf
    .find(trace, trace.node(vote), vote)
    .map((restart) => acrossRestart(narrator, restart).before.promised)
    .find((before) => before > ballot);
  if (promised === undefined) return "";
  return secondPerson(
    `${narrator.title(trace.node(vote))} accepts ${trace.value(vote)} in ballot ${ballot}, ` +
      `having forgotten that it promised ballot ${promised}.`,
  );
}

function whySilent({ describe }: Narrator, node: number): string {
  const { roles } = describe.nodes[node]!;
  if (roles.includes("acceptor") || roles.includes("server"))
    return " It no longer votes, because it might contradict an earlier promise or vote.";
  if (!roles.includes("proposer")) return "";
  return " It no longer proposes, because it might use a ballot twice.";
}

/** Returns a phrase for each fact that a node holds. */
function factsIn({ promised, vote, attempt, learned }: Memory): string[] {
  const facts: string[] = [];
  if (promised >= 0) facts.push(`its promise for ballot ${promised}`);
  if (vote) facts.push(`its vote for ${vote.value} in ballot ${vote.ballot}`);
  if (learned) facts.push(`the chosen value ${learned}`);
  else if (attempt >= 0) facts.push(`its progress in ballot ${attempt}`);
  return facts;
}
