// Finds the step of a failed run at which a missing rule of Paxos would have prevented the failure.
//
// It follows the proof of Paxos. A ballot above one that has chosen a value hears from one of that
// value's voters, who has voted before promising, and reports the vote, which the proposer adopts.
// The cause is the first of these claims that is false. A rule can also be broken harmlessly, so
// the first step that breaks one is often not the cause.

import { Kind } from "../engine/core.gen";
import { quorumsOf } from "./deviations";
import { quorumsOverlap } from "./failure";
import { doubleCount, overwrites } from "./lapses";
import {
  acrossRestart,
  type Memory,
  memoryBefore,
  restartsOf,
  roundsOf,
  votesOf,
} from "./memory";
import type { Narrator } from "./narration";
import { sendOf } from "./navigation";
import { countedPromises, hasBallots, isChoice, isMessage, votersOf } from "./reasons";

export interface MissingRule {
  event: number;
  /** Describes the event, if the account has no other sentence about it. */
  fact?: string;
  /** Says what would have happened with the rule, as in "A1 would have rejected ballot 1." */
  remedy: string;
}

type Finding = MissingRule | undefined;

/** Returns undefined if the run is safe, or if it fails for another reason, such as its quorums. */
export function missingRule(narrator: Narrator): Finding {
  const { trace, describe } = narrator;
  if (!hasBallots(describe)) return undefined;
  const events = [...Array(trace.count).keys()];
  const violations = events.filter((i) => trace.kind(i) === Kind.Violation);
  if (!violations.length) return undefined;

  const choices = events
    .filter((i) => isChoice(narrator, i))
    .sort((a, b) => trace.ballot(a) - trace.ballot(b));
  const proposals = events.filter((i) => isMessage(narrator, i, Kind.Send, "accept"));
  // A second chosen value is the worst result, so look for its cause before that of a proposal.
  for (const rivals of [choices, proposals]) {
    for (const choice of choices) {
      const rival = rivals.find(
        (i) => trace.value(i) !== trace.value(choice) && trace.ballot(i) >= trace.ballot(choice),
      );
      if (rival === undefined) continue;
      const proposal = proposalOf(narrator, trace.ballot(rival), trace.value(rival));
      return proposal === undefined ? undefined : behindRival(narrator, choice, proposal);
    }
  }
  return violations.map((i) => behindViolation(narrator, i)).find(Boolean);
}

/** Returns the first accept that was sent for a value in a ballot. */
function proposalOf(narrator: Narrator, ballot: number, value: string): number | undefined {
  const { trace } = narrator;
  for (let i = 0; i < trace.count; i++) {
    const matches = trace.ballot(i) === ballot && trace.value(i) === value;
    if (matches && isMessage(narrator, i, Kind.Send, "accept")) return i;
  }
  return undefined;
}

/** Explains why a proposal has another value than the vote `choice` has chosen. */
function behindRival(narrator: Narrator, choice: number, proposal: number): Finding {
  const { trace } = narrator;
  if (trace.ballot(proposal) === trace.ballot(choice)) return reusedBallot(narrator, proposal);
  if (narrator.describe.code!.options.phase1 === "skip")
    return skippedPhase1(narrator, choice, proposal);
  const promises = countedPromises(narrator, proposal);
  const [highest] = promises;
  if (highest === undefined) return undefined;

  const reported = trace.vValue(highest);
  if (reported && trace.vBallot(highest) >= trace.ballot(choice)) {
    if (reported === trace.value(choice)) return ignoredReport(narrator, proposal, reported);
    // The proposer has heard of another value, so an earlier ballot has already gone wrong.
    const earlier = proposalOf(narrator, trace.vBallot(highest), reported);
    const isEarlier = earlier !== undefined && earlier < proposal;
    return isEarlier ? behindRival(narrator, choice, earlier) : undefined;
  }

  for (const vote of votersOf(narrator, choice)) {
    const promise = promises.find((p) => trace.from(p) === trace.node(vote));
    if (promise === undefined) continue;
    const sent = sendOf(trace, promise);
    return sent < vote ? brokenPromise(narrator, vote) : unreportedVote(narrator, vote, sent);
  }
  return shortQuorum(narrator, trace.cause(proposal));
}

/** Explains a violation in a run in which no proposal contradicts a chosen value. */
function behindViolation(narrator: Narrator, i: number): Finding {
  const { trace } = narrator;
  const event = trace.cause(i);
  switch (trace.note(i)) {
    case "promise":
      return brokenPromise(narrator, event);
    case "learn":
      return shortQuorum(narrator, trace.cause(event));
    case "unique":
      return reusedBallot(narrator, event);
    default:
      return undefined;
  }
}

function skippedPhase1(narrator: Narrator, choice: number, proposal: number): Finding {
  const { trace, describe } = narrator;
  // Phase 1 helps only if it must reach one of the voters.
  if (!quorumsOverlap(quorumsOf(describe))) return undefined;
  const proposer = narrator.title(trace.node(proposal));
  const result =
    choice < proposal
      ? `heard of ${trace.value(choice)}, and proposed it`
      : `either heard of ${trace.value(choice)} or blocked ballot ${trace.ballot(choice)}`;
  return { event: proposal, remedy: `${proposer} would have ${result}.` };
}

function ignoredReport(narrator: Narrator, proposal: number, reported: string): Finding {
  if (!narrator.describe.code!.options.adopt) return undefined;
  const proposer = narrator.title(narrator.trace.node(proposal));
  return { event: proposal, remedy: `${proposer} would have proposed ${reported}.` };
}

function shortQuorum(narrator: Narrator, delivery: number): Finding {
  if (delivery < 0 || !doubleCount(narrator, delivery)) return undefined;
  const node = narrator.title(narrator.trace.node(delivery));
  return { event: delivery, remedy: `${node} would have waited for another acceptor.` };
}

/** Explains why an acceptor takes part in a ballot at event i, having promised a higher one. */
function brokenPromise(narrator: Narrator, i: number): Finding {
  const { trace, describe } = narrator;
  const acceptor = narrator.title(trace.node(i));
  const ballot = trace.ballot(i);
  const { promised } = memoryBefore(narrator, i);
  const acceptsAny = describe.code!.options.accept === "any" && trace.kind(i) === Kind.Accept;
  if (acceptsAny && promised > ballot)
    return {
      event: i,
      fact:
        `${acceptor} accepts ${trace.value(i)} in ballot ${ballot}, ` +
        `although it had promised ballot ${promised}.`,
      remedy: `${acceptor} would have rejected ballot ${ballot}.`,
    };

  const restart = forgetfulRestart(narrator, i, (memory) => memory.promised > ballot);
  if (restart === undefined) return undefined;
  const result = acceptsAny ? "" : `, and rejected ballot ${ballot}`;
  return { event: restart, remedy: `${acceptor} would have remembered its promise${result}.` };
}

/** Explains why the promise that is sent at event `sent` reports neither a vote nor a later one. */
function unreportedVote(narrator: Narrator, vote: number, sent: number): Finding {
  const { trace, describe } = narrator;
  const { options } = describe.code!;
  const acceptor = narrator.title(trace.node(vote));
  const hasVote = (memory: Memory) => (memory.vote?.ballot ?? -1) >= trace.ballot(vote);
  const memory = memoryBefore(narrator, sent);
  if (hasVote(memory)) {
    const proposer = narrator.node(trace.to(sent));
    const remedy = `${acceptor} would have told ${proposer} about ${memory.vote!.value}.`;
    return options.report ? { event: sent, remedy } : undefined;
  }

  const overwriting = votesOf
    .find(trace, trace.node(vote), sent)
    .find((i) => i > vote && trace.ballot(i) < trace.ballot(vote) && overwrites(narrator, i));
  if (overwriting !== undefined) {
    const remedy = `${acceptor} would have rejected ballot ${trace.ballot(overwriting)}.`;
    const lacksRule = options.raises || ["any", "literal"].includes(options.accept ?? "");
    return lacksRule ? { event: overwriting, remedy } : undefined;
  }

  const restart = forgetfulRestart(narrator, sent, hasVote);
  if (restart === undefined) return undefined;
  return { event: restart, remedy: `${acceptor} would have remembered its vote.` };
}

/** Explains why the ballot of the proposal at event i has two values. */
function reusedBallot(narrator: Narrator, i: number): Finding {
  const { trace, describe } = narrator;
  const node = trace.node(i);
  const ballot = trace.ballot(i);
  const [first, second] = roundsOf.find(trace, node).filter((e) => trace.ballot(e) === ballot);
  if (second === undefined || !describe.code!.options.disk) return undefined;
  const restart = restartsOf.find(trace, node, second).find((e) => e > first!);
  if (restart === undefined || acrossRestart(narrator, restart).wasWiped) return undefined;
  const remedy = `${narrator.title(node)} would have remembered not to use ballot ${ballot} again.`;
  return { event: restart, remedy };
}

/** Returns the last restart before event i in which the option `disk` made its node lose a fact. */
function forgetfulRestart(
  narrator: Narrator,
  i: number,
  knows: (memory: Memory) => boolean,
): number | undefined {
  const { trace, describe } = narrator;
  const { disk, answers } = describe.code!.options;
  // An acceptor that replies before its write is durable can lose the fact with any disk.
  if (!disk || answers) return undefined;
  for (const restart of restartsOf.find(trace, trace.node(i), i).reverse()) {
    const { before, after, wasWiped } = acrossRestart(narrator, restart);
    if (knows(before) && !knows(after)) return wasWiped ? undefined : restart;
  }
  return undefined;
}
