// Describes the steps that only a changed rule allows, and that no event of the trace reports: a
// promise that hides a vote, a reply that counts twice, and a vote that replaces a newer one.

import { Kind } from "../engine/core.gen";
import { quorumsOf } from "./deviations";
import { crashesOf, memoryBefore, votesOf } from "./memory";
import { type Narrator, secondPerson } from "./narration";
import { countedPromises, hasBallots, isMessage, listOf } from "./reasons";

/** Describes event i in a full sentence if it is such a step, and otherwise returns "". */
export function lapseAt(narrator: Narrator, i: number): string {
  if (!hasBallots(narrator.describe)) return "";
  return secondPerson(
    hiddenVote(narrator, i) || overwrittenVote(narrator, i) || doubleCount(narrator, i),
  );
}

function hiddenVote(narrator: Narrator, i: number): string {
  const { trace, describe } = narrator;
  const isSilent = describe.code!.options.report === "no" && !trace.vValue(i);
  if (!isSilent || !isMessage(narrator, i, Kind.Send, "promise")) return "";
  const { vote } = memoryBefore(narrator, i);
  if (!vote) return "";
  return (
    `${narrator.title(trace.node(i))} promises ballot ${trace.ballot(i)} without mentioning ` +
    `its vote for ${vote.value} in ballot ${vote.ballot}.`
  );
}

/** Whether event i is a vote that replaces its acceptor's vote in a higher ballot. */
export function overwrites(narrator: Narrator, i: number): boolean {
  const { trace, describe } = narrator;
  if (trace.kind(i) !== Kind.Accept || describe.code!.options.keep === "highest") return false;
  const previous = votesOf.find(trace, trace.node(i), i).at(-1);
  if (previous === undefined || trace.ballot(previous) <= trace.ballot(i)) return false;
  // A restart may have erased the previous vote already.
  return memoryBefore(narrator, i).vote?.ballot === trace.ballot(previous);
}

function overwrittenVote(narrator: Narrator, i: number): string {
  if (!overwrites(narrator, i)) return "";
  const { trace } = narrator;
  const { value, ballot } = memoryBefore(narrator, i).vote!;
  return (
    `${narrator.title(trace.node(i))} accepts ${trace.value(i)} in ballot ${trace.ballot(i)}, ` +
    `which overwrites its newer vote for ${value} in ballot ${ballot}.`
  );
}

/** Describes the delivery at event i, if it completes a quorum that has too few acceptors. */
export function doubleCount(narrator: Narrator, i: number): string {
  const { trace, describe } = narrator;
  if (describe.code!.options.tally !== "messages") return "";
  const isPromise = isMessage(narrator, i, Kind.Deliver, "promise");
  if (!isPromise && !isMessage(narrator, i, Kind.Deliver, "accepted")) return "";

  const replies = isPromise ? promisesOfQuorum(narrator, i) : votesOfQuorum(narrator, i);
  const senders = replies.map((reply) => trace.from(reply));
  const distinct = [...new Set(senders)];
  if (distinct.length >= quorumsOf(describe)[isPromise ? "promises" : "votes"]) return "";

  const repeats = distinct.flatMap((sender) => {
    const count = senders.filter((other) => other === sender).length;
    const reply = `${narrator.node(sender)}'s ${isPromise ? "promise" : "vote"}`;
    return count > 1 ? `${reply} ${count === 2 ? "twice" : `${count} times`}` : [];
  });
  if (!repeats.length) return "";
  return `${narrator.title(trace.node(i))} gets its quorum only by counting ${listOf(repeats)}.`;
}

/** Returns the events with which a node reacts to the delivery at event i. */
function reactionsTo({ trace }: Narrator, i: number): number[] {
  const events: number[] = [];
  for (let e = i + 1; e < trace.count && trace.cause(e) >= i; e++)
    if (trace.cause(e) === i) events.push(e);
  return events;
}

/** Returns the promises that a proposer has counted, if the one at event i ends its phase 1. */
function promisesOfQuorum(narrator: Narrator, i: number): number[] {
  const accept = reactionsTo(narrator, i).find((e) =>
    isMessage(narrator, e, Kind.Send, "accept"),
  );
  return accept === undefined ? [] : countedPromises(narrator, accept);
}

/** Returns the votes that a node has counted, if the one at event i makes it learn a value. */
function votesOfQuorum(narrator: Narrator, i: number): number[] {
  const { trace } = narrator;
  if (!reactionsTo(narrator, i).some((e) => trace.kind(e) === Kind.Chosen)) return [];
  const crash = crashesOf.find(trace, trace.node(i), i).at(-1) ?? -1;
  const votes: number[] = [];
  for (let e = crash + 1; e <= i; e++) {
    const isSame = trace.node(e) === trace.node(i) && trace.ballot(e) === trace.ballot(i);
    if (isSame && isMessage(narrator, e, Kind.Deliver, "accepted")) votes.push(e);
  }
  return votes;
}
