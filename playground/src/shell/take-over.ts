// Cuts a run off at the current moment, so that the visitor can continue it by hand.

import type { Core } from "../engine/core";
import { Deed, Kind } from "../engine/core.gen";
import { isMove, statementOf, statementsOf } from "../engine/statements";
import { partsOf, withAnswer } from "../model/answer";
import { withoutFinding } from "../model/failure";
import type { RunState } from "../state/run";
import { narrowedStep } from "./postpone";

/**
 * Returns a plain scenario with the steps that have run so far, and without any claim about them.
 * A node finishes its reaction to the last message. A `title` replaces the scenario's own heading.
 */
export async function stepsSoFar(
  { text, trace, position, case: chosen }: RunState,
  core: Pick<Core, "statement">,
  title = "",
): Promise<string> {
  const lines = statementsOf(text);
  const ran = new Set<number>();
  let last = -1; // the last event of a step in the scenario's sequence
  for (let i = 0; i < position; i++) {
    ran.add(trace.line(i));
    if (trace.line(i) && !isMove(lines[trace.line(i) - 1]!)) last = i;
  }
  const current = last < 0 ? 0 : trace.line(last);
  const kept = title ? [`title ${title}`] : [];
  for (const s of lines) {
    if (s.inControl || (s.case >= 0 && s.case !== chosen)) continue;
    const hasRun = isMove(s) ? ran.has(s.line) : s.line <= current;
    // Under a new title, the library's description of its own run would mislead.
    const isClaim = !s.effect || s.kind === "expect" || s.kind === "explore";
    if (!(s.kind === "setup" || hasRun) || (title && isClaim)) continue;
    const steps =
      s.line === current && (await narrowedStep(s, trace, core, last, (i) => i < position));
    kept.push(...(steps || [s.source]));
  }
  // The deliveries of a `run` step belong to no line, and that step cannot stop halfway.
  for (let i = last + 1; i < position; i++) {
    const arrives = trace.kind(i) === Kind.Deliver && trace.from(i) !== trace.to(i);
    if (arrives && !trace.line(i))
      kept.push(`try ${await core.statement(Deed.Deliver, i - 1, trace.message(i))}`);
  }
  return withoutFinding(`${kept.join("\n")}\n`);
}

/** Like `stepsSoFar`, but for an exercise, whose opening steps and goals always remain. */
export async function answerSoFar(
  { text, trace, position }: RunState,
  core: Pick<Core, "statement">,
): Promise<string> {
  const { opening, answer } = partsOf(text);
  // Lines count from 1, and a comment precedes the answer.
  const stepOf = (event: number): number => trace.line(event) - opening.length - 2;
  let last = position - 1;
  while (last >= 0 && stepOf(last) < 0) last--;
  if (last < 0) return withAnswer(text, []);

  const current = answer[stepOf(last)]!;
  const narrowed = await narrowedStep(
    statementOf(current),
    trace,
    core,
    last,
    (i) => i < position,
  );
  return withAnswer(text, [...answer.slice(0, stepOf(last)), ...(narrowed ?? [current])]);
}
