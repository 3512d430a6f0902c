// Says how a run ends, for someone who has not watched it.

import type { Verdict } from "../engine/abi";
import { Kind, NO_NODE, Note } from "../engine/core.gen";
import { statementsOf } from "../engine/statements";
import { quorumsOf } from "./deviations";
import { worstViolation } from "./failure";
import { type Narrator, withFullStop } from "./narration";
import { condition } from "./navigation";
import { hasBallots, isChoice, isMessage, isSingleValue, listOf } from "./reasons";

export interface Outcome {
  violated: boolean;
  text: string;
  /** The position at which the outcome can be seen. */
  position: number;
}

/** Unless `reassures` is set, the outcome does not mention the safety checks that hold. */
export function outcomeOf(narrator: Narrator, verdict: Verdict, reassures = true): Outcome {
  const { trace, describe } = narrator;
  const broken = verdict.checks.find((check) => check.status === "breaks");
  if (broken) {
    // Some properties are checked only at the end, and have no event.
    const event = worstViolation(trace);
    const text = withFullStop(event < 0 ? broken.detail : narrator.violation(event));
    return { violated: true, text, position: event + 1 || trace.count };
  }
  const result = isSingleValue(describe) ? chosenValue(narrator) : answers(narrator);
  const sentences = [
    result,
    stoppedNodes(narrator),
    shortfall(narrator),
    reassures ? "No safety check fails in this run." : "",
  ];
  return { violated: false, text: sentences.filter(Boolean).join(" "), position: trace.count };
}

/** Says what goes wrong in a library scenario, going by its expectations, or returns "". */
export function expectedFailure(text: string): string {
  // Cases and controls can each end differently, so only the lines before them count.
  const common = statementsOf(text).filter((s) => s.case < 0 && !s.inControl);
  const claims = common.flatMap((s) => (s.isAboutManyRuns ? [] : s.claims));
  const broken = claims.filter((claim) => claim.kind === "breaks").map((claim) => claim.name);
  if (broken.includes("chosen-once")) return "two values are chosen";
  // The property all-execute is about progress, not safety.
  return broken.some((name) => name !== "all-execute") ? "a safety check fails" : "";
}

function chosenValue(narrator: Narrator): string {
  const { trace } = narrator;
  let choice = "";
  for (let i = 0; i < trace.count; i++) {
    if (isChoice(narrator, i)) choice = `Only ${trace.value(i)} is chosen.`;
    if (choice && trace.kind(i) === Kind.Chosen) return choice;
  }
  return choice ? `${choice} No node knows that yet.` : "No value is chosen.";
}

/** Says what the highest ballot still lacks, if no value is chosen. */
function shortfall(narrator: Narrator): string {
  const { trace, describe } = narrator;
  if (!hasBallots(describe)) return "";
  let [ballot, inPhase2] = [-1, false];
  const answered = new Set<number>();
  for (let i = 0; i < trace.count; i++) {
    if (isChoice(narrator, i)) return "";
    const begins = trace.note(i) === Note.Round && trace.ballot(i) > ballot;
    if (!begins && trace.ballot(i) !== ballot) continue;
    if (begins || (!inPhase2 && isMessage(narrator, i, Kind.Send, "accept"))) {
      [ballot, inPhase2] = [trace.ballot(i), !begins];
      answered.clear();
    }
    if (inPhase2 && trace.kind(i) === Kind.Accept) answered.add(trace.node(i));
    if (!inPhase2 && isMessage(narrator, i, Kind.Deliver, "promise")) answered.add(trace.from(i));
  }
  const kind = inPhase2 ? "votes" : "promises";
  const needed = quorumsOf(describe)[kind];
  if (ballot < 0 || answered.size >= needed) return "";
  const count =
    needed > 1 ? `${answered.size} of the ${needed} ${kind} that it needs` : `no ${kind}`;
  if (inPhase2) return `Ballot ${ballot} has ${count}.`;
  return `The proposer of ballot ${ballot} has received ${count}.`;
}

/** Counts the commands that were answered, or says how a transaction was decided. */
function answers(narrator: Narrator): string {
  const { trace, describe } = narrator;
  const [sent, answered] = [new Set<number>(), new Set<number>()];
  const decisions = new Set<string>();
  for (let i = 0; i < trace.count; i++) {
    const note = trace.kind(i) === Kind.Note && trace.node(i) !== NO_NODE ? trace.note(i) : "";
    if (note === Note.Commits || note === Note.Aborts) decisions.add(narrator.sentence(i));
    if (!describe.nodes[trace.node(i)]?.roles.includes("client")) continue;
    if (note === Note.Proposes) sent.add(trace.valueId(i));
    if (trace.kind(i) === Kind.Reply) answered.add(trace.valueId(i));
  }
  if (decisions.size) return `${listOf(decisions)}.`;
  const count = [...sent].filter((command) => answered.has(command)).length;
  if (sent.size === 1) return `The client's command gets ${count ? "a" : "no"} reply.`;
  return sent.size ? `The clients get replies to ${count} of their ${sent.size} commands.` : "";
}

function stoppedNodes(narrator: Narrator): string {
  const { trace, describe } = narrator;
  const down = [...describe.nodes.keys()].filter(
    (n) => condition(trace, trace.count, n) === "down",
  );
  const names = listOf(down.map((n) => narrator.node(n)));
  return names && `At the end, ${names} ${down.length > 1 ? "are" : "is"} down.`;
}
