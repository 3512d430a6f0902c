// Compares the account of a run of single-value Paxos with what its nodes actually do.

import assert from "node:assert/strict";
import { Kind, Note } from "../../src/engine/core.gen";
import { worstViolation } from "../../src/model/failure";
import { keyMoments, type Moment } from "../../src/model/moments";
import type { Narrator } from "../../src/model/narration";
import { startOfStep } from "../../src/model/navigation";
import { isChoice } from "../../src/model/reasons";

/** Checks that the account is true and complete, and returns its text. */
export function checkMoments(narrator: Narrator, scenario: string): string {
  const { trace } = narrator;
  const events = [...Array(trace.count).keys()];
  const moments = keyMoments(narrator, Infinity);
  for (const { event, text } of moments)
    assert.ok(
      isTrue(narrator, event, text) && isInOrder(narrator, event, text),
      `${text}\n${scenario}`,
    );
  checkLosses(narrator, moments, scenario);

  const isRejection = (i: number) => trace.note(i) === Note.Refuses;
  const rejected = (all: number[]) =>
    new Set(all.filter(isRejection).map((i) => trace.ballot(i)));
  assert.deepEqual(rejected(moments.map((m) => m.event)), rejected(events), scenario);

  const shortest = keyMoments(narrator, 2);
  const first = (kind: Kind) => events.find((i) => trace.kind(i) === kind) ?? [];
  const choices = events.filter((i) => isChoice(narrator, i));
  const causes = moments.filter((m) => m.remedy).map((m) => m.event);
  const violations = moments.map((m) => m.event).filter((i) => trace.kind(i) === Kind.Violation);
  for (const decisive of [choices, first(Kind.Chosen), causes, violations].flat())
    assert.ok(
      shortest.some((m) => m.event === decisive),
      scenario,
    );
  assert.equal(
    shortest.reduce((sum, m) => sum + 1 + m.omitted!, 0),
    moments.length,
  );
  // The list may leave a violation to the outcome above it, but must show the step that fails.
  const worst = worstViolation(trace);
  const isInStep = (m: Moment) => startOfStep(trace, m.event) === startOfStep(trace, worst);
  assert.ok(worst < 0 || moments.some(isInStep), scenario);
  return moments.map((m) => m.text).join("\n");
}

/** Checks that every deliberate loss is counted, and that no two lines in a row are losses. */
function checkLosses({ trace }: Narrator, moments: Moment[], scenario: string): void {
  const counts = moments.map(({ text }) =>
    text.endsWith(" is lost.") ? 1 : Number(/^(\d+) messages are lost/.exec(text)?.[1] ?? 0),
  );
  assert.ok(!counts.some((count, n) => count && counts[n + 1]), scenario);
  const events = [...Array(trace.count).keys()];
  assert.equal(
    counts.reduce((sum, count) => sum + count, 0),
    events.filter((i) => trace.kind(i) === Kind.Lose && trace.line(i)).length,
    scenario,
  );
}

/** Checks the order of events that a sentence states or implies. */
function isInOrder(narrator: Narrator, event: number, text: string): boolean {
  const { trace, describe } = narrator;
  const past = [...Array(event).keys()];
  const here = narrator.node(trace.node(event));
  const of = (name: string, kind: Kind, message?: string) =>
    past.filter(
      (i) =>
        trace.kind(i) === kind &&
        narrator.node(trace.node(i)) === name.replace("Node", "node") &&
        (!message || describe.kinds![trace.type(i)]!.name === message),
    );
  const isVote = (i: number | undefined, value: string, ballot: string) =>
    i !== undefined && trace.value(i) === value && trace.ballot(i) === Number(ballot);
  const namesIn = (list: string) => list.split(/, | and /);
  /** For each promise that has arrived from a node, whether the node had voted before it. */
  const votedFirst = (name: string) =>
    of(name, Kind.Send, "promise")
      .filter((p) => of(here, Kind.Deliver).some((d) => trace.message(d) === trace.message(p)))
      .map((promise) => of(name, Kind.Accept).some((vote) => vote < promise));
  const promiseOf = (ballot: string) =>
    [...of(here, Kind.Promise), ...of(here, Kind.Accept)].filter(
      (i) => trace.ballot(i) === Number(ballot),
    );
  const countsStale = describe.code!.options.stale === "counted";

  const claims: [RegExp, (...parts: string[]) => boolean][] = [
    [
      /because (.*) had not voted when/,
      (names) => namesIn(names!).every((name) => votedFirst(name).includes(false)),
    ],
    [
      // This suggests that somebody had a vote to mention.
      /because (.*) promised without mentioning a vote/,
      (names) => namesIn(names!).some((name) => votedFirst(name).includes(true)),
    ],
    [
      /because (.*) (?:had not|promised without).*\. (.*) accepted (.*) in ballot (\d+), but/,
      (names, voters, value, ballot) =>
        namesIn(voters!).every(
          (voter) =>
            !namesIn(names!).includes(voter.replace("Node", "node")) &&
            of(voter, Kind.Accept).some((i) => isVote(i, value!, ballot!)),
        ),
    ],
    [
      /without mentioning its vote for (.*) in ballot (\d+)/,
      (value, ballot) => of(here, Kind.Accept).some((i) => isVote(i, value!, ballot!)),
    ],
    [
      /overwrites its newer vote for (.*) in ballot (\d+)/,
      (value, ballot) =>
        Number(ballot) > trace.ballot(event) &&
        isVote(of(here, Kind.Accept).at(-1), value!, ballot!),
    ],
    [
      /in ballot (\d+), although it had promised ballot (\d+)/,
      (ballot, promised) => Number(promised) > Number(ballot) && promiseOf(promised!).length > 0,
    ],
    [
      /having forgotten that it promised ballot (\d+)/,
      (promised) =>
        promiseOf(promised!).some((i) => of(here, Kind.Restart).some((restart) => restart > i)),
    ],
    [
      /counting (\S+)'s (promise|vote) twice/,
      (sender, reply) =>
        [...of(here, Kind.Deliver, reply === "vote" ? "accepted" : "promise"), event].filter(
          (i) =>
            narrator.node(trace.from(i)) === sender &&
            (countsStale || trace.ballot(i) === trace.ballot(event)),
        ).length >= 2,
    ],
    [
      /is chosen too/,
      () => past.some((i) => isChoice(narrator, i) && trace.value(i) !== trace.value(event)),
    ],
  ];
  return claims.every(([pattern, holds]) => {
    const match = pattern.exec(text);
    return !match || holds(...match.slice(1));
  });
}

function isTrue(narrator: Narrator, event: number, text: string): boolean {
  const { trace, describe } = narrator;
  const events = [...Array(trace.count).keys()];
  const own = events.filter((i) => trace.node(i) === trace.node(event));
  const [earlier, later] = [own.filter((i) => i < event), own.filter((i) => i > event)];
  const binds = (i: number) => trace.kind(i) === Kind.Promise || trace.kind(i) === Kind.Accept;
  if (text.includes("no longer votes") && later.some(binds)) return false;

  const [, verb, value] = /(learns|believes) that (.*) is chosen/.exec(text) ?? [];
  const chooses = (i: number) => i < event && isChoice(narrator, i) && trace.value(i) === value;
  if (verb && events.some(chooses) !== (verb === "learns")) return false;

  const promised = /(?:it has promised|its promise for) ballot (\d+)/.exec(text)?.[1];
  if (promised && !earlier.some((i) => trace.ballot(i) === Number(promised))) return false;

  // The next promise shows whether the node still has its vote, unless something else changes it.
  const [, vote, ballot] = /restarts.*its vote for (\S+) in ballot (\d+)/.exec(text) ?? [];
  const isReport = (i: number) =>
    trace.kind(i) === Kind.Send && describe.kinds![trace.type(i)]!.name === "promise";
  const next = later.find(
    (i) => isReport(i) || trace.kind(i) === Kind.Accept || trace.kind(i) === Kind.Crash,
  );
  const reports = describe.code!.options.report !== "no";
  if (!vote || !reports || next === undefined || !isReport(next)) return true;
  const isReported = trace.vValue(next) === vote && trace.vBallot(next) === Number(ballot);
  return isReported !== text.includes("forgotten");
}
