// Finds the moments that led to a run's outcome, for someone who has not watched it.

import { Kind, NO_NODE, Note } from "../engine/core.gen";
import { worstViolation } from "./failure";
import { lapseAt } from "./lapses";
import { changesLink, endOfChange } from "./links";
import { describeLosses } from "./losses";
import { roundsOf } from "./memory";
import { missingRule } from "./missing-rule";
import { type Narrator, secondPerson, withFullStop } from "./narration";
import { endOfStep, startOfStep } from "./navigation";
import { hasBallots, isChoice, isSingleValue, learning, reasonAt } from "./reasons";
import { forgottenPromise, isIgnored, isRejection, laterRejections, setbackAt } from "./setbacks";

/** A moment that matters for the outcome. */
export interface Moment {
  event: number;
  text: string;
  /** Set at the one moment at which a missing rule would have prevented the run's failure. */
  remedy?: string;
  /** How many moments were left out just before this one. */
  omitted?: number;
}

/**
 * Returns the proposals, faults and reasons of a run. If there are more than `limit`, it leaves out
 * those in the middle, except for a choice, its first learner, a violation and its cause.
 */
export function keyMoments(narrator: Narrator, limit: number): Moment[] {
  const told = withoutOutcome(narrator, withCause(narrator, allMoments(narrator)));
  const all = merged(narrator, told);
  const moments: Moment[] = [];
  let omitted = 0;
  for (const [n, moment] of all.entries()) {
    const isInMiddle = n >= limit / 2 && n < all.length - limit / 2;
    if (isInMiddle && !isDecisive(narrator, moment)) {
      omitted++;
      continue;
    }
    moments.push({ ...moment, omitted });
    omitted = 0;
  }
  return moments;
}

function allMoments(narrator: Narrator): Moment[] {
  const moments: Moment[] = [];
  const seen = new Set<string>();
  for (let event = 0; event < narrator.trace.count; event++) {
    // A vote can both overwrite another and complete a quorum, and then has two sentences.
    const lapse = lapseAt(narrator, event);
    if (lapse) moments.push({ event, text: lapse });

    const topic = recurringTopic(narrator, event);
    if (topic ? !seen.has(topic) : isNotable(narrator, event) || reasonAt(narrator, event))
      moments.push({ event, text: describeMoment(narrator, event) });
    if (topic) seen.add(topic);
  }
  return moments;
}

/** Marks the moment at which a missing rule would have prevented the failure. */
function withCause(narrator: Narrator, moments: Moment[]): Moment[] {
  const { trace } = narrator;
  const cause = missingRule(narrator);
  if (!cause) return moments;
  const { event, fact, remedy } = cause;
  const at = moments.findIndex((moment) => moment.event >= event);
  if (!fact) return moments.map((moment, n) => (n === at ? { ...moment, remedy } : moment));

  // The checker reports a broken promise too, which would say the same again.
  const repeatsFact = ({ event: i }: Moment): boolean =>
    trace.kind(i) === Kind.Violation && trace.note(i) === "promise" && trace.cause(i) === event;
  return moments
    .toSpliced(at < 0 ? moments.length : at, 0, { event, text: secondPerson(fact), remedy })
    .filter((moment) => !repeatsFact(moment));
}

/** Once two values are chosen, these violations only say so again in other words. */
const RESTATEMENTS = ["safe-proposal", "agree"];

/** Removes the violations that repeat the run's outcome, which the page states above the list. */
function withoutOutcome(narrator: Narrator, moments: Moment[]): Moment[] {
  const { trace } = narrator;
  const worst = worstViolation(trace);
  if (worst < 0) return moments;
  const restatements = trace.note(worst) === "chosen-once" ? RESTATEMENTS : [];
  // Without another sentence about its step, the list would not show when the run fails.
  const start = startOfStep(trace, worst);
  const isTold = moments.some(
    ({ event }) => start <= event && event < worst && trace.kind(event) !== Kind.Violation,
  );
  const outcome = withFullStop(narrator.violation(worst));
  return moments.filter(({ event, text }) => {
    // Two properties can fail with the same sentence.
    if (text === outcome) return event === worst && !isTold;
    return trace.kind(event) !== Kind.Violation || !restatements.includes(trace.note(event));
  });
}

/** Turns consecutive losses into one moment, and likewise further copies of one message. */
function merged(narrator: Narrator, moments: Moment[]): Moment[] {
  const { trace } = narrator;
  const groups: Moment[][] = [];
  for (const moment of moments) {
    const previous = groups.at(-1)?.[0];
    const kind = trace.kind(moment.event);
    const continues =
      previous &&
      trace.kind(previous.event) === kind &&
      (kind === Kind.Lose || (kind === Kind.Duplicate && previous.text === moment.text));
    if (continues) groups.at(-1)!.push(moment);
    else groups.push([moment]);
  }
  return groups.map((group) => {
    const events = group.map(({ event }) => event);
    const event = events.at(-1)!;
    if (group.length === 1 || trace.kind(event) !== Kind.Lose) return group[0]!;
    return { event, text: describeLosses(narrator, events) };
  });
}

/** Returns a key for the events of which only the first is worth listing, or else "". */
function recurringTopic(narrator: Narrator, i: number): string {
  const { trace, describe } = narrator;
  if (trace.kind(i) === Kind.Violation) return `violated ${trace.note(i)}`;
  if (!isSingleValue(describe)) return "";
  if (trace.kind(i) === Kind.Chosen) return `learned ${trace.value(i)}`;
  if (isIgnored(narrator, i)) return `ignored ${trace.node(i)}`;
  if (!isRejection(narrator, i)) return "";
  // The harmless rejection of a late prepare must not hide that the ballot is then overtaken.
  return `rejected ${trace.ballot(i)} ${trace.to(i)} ${trace.vBallot(i) > trace.ballot(i)}`;
}

function isDecisive(narrator: Narrator, { event, remedy }: Moment): boolean {
  const kind = narrator.trace.kind(event);
  const isResult = kind === Kind.Violation || kind === Kind.Chosen || isChoice(narrator, event);
  return isResult || remedy !== undefined;
}

function describeMoment(narrator: Narrator, i: number): string {
  const kind = narrator.trace.kind(i);
  if (kind === Kind.Violation)
    return forgottenPromise(narrator, i) || withFullStop(narrator.violation(i));
  if (kind === Kind.Chosen) return learning(narrator, i);
  if (isRejection(narrator, i)) return setbackAt(narrator, i) + laterRejections(narrator, i);
  return (
    reasonAt(narrator, i) ||
    setbackAt(narrator, i) ||
    withFullStop(narrator.sentence(i) + retry(narrator, i))
  );
}

/** Completes the sentence of a proposal with its ballot, unless it is its proposer's first. */
function retry({ trace, describe }: Narrator, i: number): string {
  if (trace.note(i) !== Note.Proposes || !hasBallots(describe)) return "";
  const earlier = roundsOf.find(trace, trace.node(i), endOfStep(trace, i) + 1);
  const round = earlier.pop() ?? -1;
  if (round < i || !earlier.length) return "";
  const ballot = trace.ballot(round);
  const isReused = earlier.some((other) => trace.ballot(other) === ballot);
  return ` in a new attempt, ${isReused ? `using ballot ${ballot} again` : `ballot ${ballot}`}`;
}

const NOTABLE_NOTES: string[] = [Note.Holds, Note.Pauses, Note.Doubts, Note.Wiped];

function isNotable({ trace, describe }: Narrator, i: number): boolean {
  switch (trace.kind(i)) {
    case Kind.Crash:
    case Kind.Restart:
      return true;
    case Kind.Lose:
    case Kind.Duplicate:
      return trace.line(i) > 0; // random losses would crowd out everything else
    case Kind.Lead:
      return !isSingleValue(describe);
    case Kind.Note:
      if (changesLink(trace, i)) return endOfChange(trace, i) === i;
      if (trace.node(i) === NO_NODE) return false;
      if (trace.note(i) === Note.Proposes) return isSingleValue(describe);
      return trace.fact(i)?.injected ?? NOTABLE_NOTES.includes(trace.note(i));
    default:
      return false;
  }
}
