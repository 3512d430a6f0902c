// Explains the two moments of single-value Paxos that are not events of their own: a value becomes
// chosen, and a proposer takes another value than its own. The sentences rest only on what the
// trace shows, so they also hold with other quorums and with rules turned off.

import type { Describe } from "../engine/abi";
import { Kind, NO_NUMBER, Note } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import { crashesOf, deliveryBehind, roundsOf, votesOf } from "./memory";
import { type Narrator, number, secondPerson } from "./narration";
import { endOfStep, sendOf, startOfStep } from "./navigation";
import type { Trace } from "./trace";

export const listOf = (items: Iterable<string>): string =>
  new Intl.ListFormat("en-GB").format(items);

/** Whether proposers in this run try to get a single value chosen. */
export function isSingleValue({ protocol, code }: Describe): boolean {
  return code !== undefined && ["paxos", "textbook", "vote"].includes(protocol);
}

/** Whether the run is single-value Paxos, with both phases. */
export function hasBallots(describe: Describe): boolean {
  return isSingleValue(describe) && describe.protocol !== "vote";
}

const votes = new EventIndex((t, i) => (t.kind(i) === Kind.Accept ? t.value(i) : undefined));

/** Whether event i is the vote that gets a value chosen. The checker marks those votes. */
export function isChoice({ trace }: Narrator, i: number): boolean {
  return trace.kind(i) === Kind.Accept && trace.note(i) === "chosen";
}

/** Explains event i in full sentences, or returns "" if there is nothing certain to add. */
export function reasonAt(narrator: Narrator, i: number): string {
  if (!isSingleValue(narrator.describe)) return "";
  if (isChoice(narrator, i)) return choice(narrator, i);
  if (!isMessage(narrator, i, Kind.Send, "accept")) return "";
  const skips = narrator.describe.code!.options.phase1 === "skip";
  return secondPerson(skips ? skippedPhase1(narrator, i) : adoption(narrator, i));
}

/** Applies `explain` to event i. A step's last event, where an action lands, stands for all. */
export function reasonInStep(narrator: Narrator, i: number, explain = reasonAt): string {
  if (endOfStep(narrator.trace, i) > i) return explain(narrator, i);
  for (let event = i, first = startOfStep(narrator.trace, i); event >= first; event--) {
    const reason = explain(narrator, event);
    if (reason) return reason;
  }
  return "";
}

/** Describes event i, in which a node learns a value. With a rule off, the node may be wrong. */
export function learning(narrator: Narrator, i: number): string {
  const { trace } = narrator;
  if (votes.find(trace, trace.value(i), i).some((vote) => isChoice(narrator, vote)))
    return `${narrator.sentence(i)}.`;
  const node = narrator.title(trace.node(i));
  return secondPerson(`${node} believes that ${trace.value(i)} is chosen, although it is not.`);
}

export function isMessage(
  { trace, describe }: Narrator,
  i: number,
  kind: Kind,
  name: string,
): boolean {
  return trace.kind(i) === kind && describe.kinds?.[trace.type(i)]?.name === name;
}

/** Returns the votes that form a quorum with event i, in their order. */
export function votersOf({ trace }: Narrator, i: number): number[] {
  return votes
    .find(trace, trace.value(i), i + 1)
    .filter((vote) => trace.ballot(vote) === trace.ballot(i));
}

function choice(narrator: Narrator, i: number): string {
  const { trace } = narrator;
  const voters = listOf(new Set(votersOf(narrator, i).map((v) => narrator.node(trace.node(v)))));
  const ballot = number(trace.ballot(i));
  const because = `a quorum (${voters}) has accepted it${ballot && ` in ballot ${ballot}`}`;
  const isSecond = otherVotes(trace, i).some((vote) => isChoice(narrator, vote));
  return `Now ${trace.value(i)} is chosen${isSecond ? " too" : ""}, because ${because}.`;
}

/** Returns the votes before event i for other values than its own. */
function otherVotes(trace: Trace, i: number): number[] {
  return votes
    .keys(trace, i)
    .filter((value) => value !== trace.value(i))
    .flatMap((value) => votes.find(trace, value, i));
}

/** Explains the value of the accept that event i sends, if it is the first of its ballot. */
function adoption(narrator: Narrator, i: number): string {
  const { trace, describe } = narrator;
  const promises = countedPromises(narrator, i);
  if (!promises.length) return "";
  const reports = promises.filter((p) => trace.vValue(p));
  if (!reports.length) return missedVote(narrator, i, promises);
  const [proposer, value, own] = [
    narrator.title(trace.node(i)),
    trace.value(i),
    ownValue(narrator, i),
  ];
  const rule = describe.code!.options.adopt;
  const reported = (r: number): string =>
    `${narrator.node(trace.from(r))} reported accepting ${trace.vValue(r)} ` +
    `in ballot ${number(trace.vBallot(r))}`;
  const latest = reports[0]!;
  const although = `although ${reported(latest)}`;
  const source = reports.find((r) => trace.vValue(r) === value);
  const ignoresLatest = trace.vValue(latest) !== value;
  if (rule === "none")
    return ignoresLatest ? `${proposer} keeps its own value ${value}, ${although}.` : "";
  const changesNothing = own === value && !ignoresLatest;
  if (!source || changesNothing) return "";
  const instead = own && own !== value ? ` instead of its own ${own}` : "";
  const adopts = `${proposer} adopts ${value}${instead}`;
  const sentence = `${adopts}, because ${reported(source)}`;
  if (trace.vBallot(source) < trace.vBallot(latest)) return `${sentence}, ${although}.`;
  return rule ? `${sentence}.` : `${sentence}, the highest ballot reported.`;
}

/** Returns the votes before the accept at event i for another value in a lower ballot. */
function missedVotes(trace: Trace, i: number): number[] {
  return otherVotes(trace, i).filter((vote) => trace.ballot(vote) < trace.ballot(i));
}

/** Returns the nodes that have cast one of `among` for the same value and ballot as `vote`. */
function votersLike(trace: Trace, vote: number, among: number[]): number[] {
  const isSame = (other: number) =>
    trace.ballot(other) === trace.ballot(vote) && trace.value(other) === trace.value(vote);
  return [...new Set(among.filter(isSame).map((other) => trace.node(other)))];
}

/** Explains the accept at event i of a proposer without a phase 1, if it begins a broadcast. */
function skippedPhase1(narrator: Narrator, i: number): string {
  const { trace } = narrator;
  const round = roundsOf
    .find(trace, trace.node(i), i)
    .findLast((e) => trace.ballot(e) === trace.ballot(i));
  // A forged accept belongs to no round.
  if (round === undefined) return "";
  for (let e = i - 1; e > round; e--) {
    const isSameRound = trace.node(e) === trace.node(i) && trace.ballot(e) === trace.ballot(i);
    if (isSameRound && isMessage(narrator, e, Kind.Send, "accept")) return "";
  }

  const sentence =
    `${narrator.title(trace.node(i))} skips phase 1, and asks for votes for ${trace.value(i)} ` +
    `in ballot ${number(trace.ballot(i))}.`;
  const missed = missedVotes(trace, i);
  const vote = missed.find((v) => isChoice(narrator, v)) ?? missed[0];
  if (vote === undefined) return sentence;
  const voters = listOf(votersLike(trace, vote, missed).map((n) => narrator.node(n)));
  return (
    `${sentence} No promise reports that ${voters} accepted ${trace.value(vote)} ` +
    `in ballot ${number(trace.ballot(vote))}.`
  );
}

/** Explains the accept at event i, if a lower ballot has a vote for another value. */
function missedVote(narrator: Narrator, i: number, promises: number[]): string {
  const { trace } = narrator;
  const missed = missedVotes(trace, i);
  if (!missed.length) return "";

  const senders = new Set(promises.map((p) => trace.from(p)));
  const names = listOf([...senders].map((n) => narrator.node(n)));
  // An acceptor that votes after its promise has hidden nothing, and must not seem to.
  const hadVoted = promises.some(
    (p) => votesOf.find(trace, trace.from(p), sendOf(trace, p)).length,
  );
  const reason = hadVoted
    ? `${names} promised without mentioning a vote`
    : `${names} had not voted when ${senders.size > 1 ? "they" : "it"} promised`;
  const proposer = narrator.title(trace.node(i));
  const sentence = `${proposer} continues with ${trace.value(i)}, because ${reason}.`;

  // If a voter is in the quorum, an earlier step has already explained why its vote is missing.
  if (missed.some((vote) => senders.has(trace.node(vote)))) return sentence;
  const vote = missed[0]!;
  const voters = votersLike(trace, vote, missed);
  const subject = listOf(voters.map((n, k) => (k ? narrator.node(n) : narrator.title(n))));
  return (
    `${sentence} ${subject} accepted ${trace.value(vote)} in ballot ` +
    `${number(trace.ballot(vote))}, but ${voters.length > 1 ? "are" : "is"} not in this quorum.`
  );
}

/**
 * Returns the promises that led to the accept at event i, the highest reported vote first.
 * It returns none if the proposer has already sent an accept in this ballot.
 */
export function countedPromises(narrator: Narrator, i: number): number[] {
  const { trace, describe } = narrator;
  const { stale, echo } = describe.code!.options;
  const crash = crashesOf.find(trace, trace.node(i), i).at(-1) ?? -1;
  const counts = (promise: number): boolean => {
    if (stale !== "counted" && trace.ballot(promise) !== trace.ballot(i)) return false;
    // A proposer normally recognizes the replies to the requests that it sent before a crash.
    const request = requestBehind(trace, promise);
    return echo === "no" || request < 0 || request > crash;
  };

  const promises: number[] = [];
  for (let e = i - 1; e >= 0; e--) {
    if (trace.node(e) !== trace.node(i)) continue;
    if (isMessage(narrator, e, Kind.Send, "accept")) return [];
    if (trace.kind(e) === Kind.Note && trace.note(e) === Note.Round) break;
    if (isMessage(narrator, e, Kind.Deliver, "promise") && counts(e)) promises.unshift(e);
  }
  return promises.sort((a, b) => trace.vBallot(b) - trace.vBallot(a));
}

/** Returns the event that sent the request whose reply arrives at event i, or -1 for a forgery. */
function requestBehind(trace: Trace, i: number): number {
  const request = deliveryBehind(trace, sendOf(trace, i));
  return request < 0 ? -1 : sendOf(trace, request);
}

/** The events that can change the value which a node wants, by node. A command has no ballot. */
const wishes = new EventIndex((t, i) => {
  const proposes = t.kind(i) === Kind.Note && t.note(i) === Note.Proposes;
  const mayBeCommand = t.kind(i) === Kind.Deliver && t.ballot(i) === NO_NUMBER;
  return proposes || mayBeCommand || t.kind(i) === Kind.Crash ? t.node(i) : undefined;
});

/** Returns the value that the node of event i wanted to propose, or "" if that is not certain. */
function ownValue(narrator: Narrator, i: number): string {
  const { trace } = narrator;
  for (const e of wishes.find(trace, trace.node(i), i).reverse()) {
    if (trace.kind(e) === Kind.Note) return trace.value(e);
    // A crash erases the value, and a command may or may not replace it.
    const isCommand = ["request", "forward"].some((m) => isMessage(narrator, e, Kind.Deliver, m));
    if (isCommand || trace.kind(e) === Kind.Crash) break;
  }
  return "";
}
