// Cuts a run off at the current moment, so that the visitor can continue it by hand.

import type { Core } from "../engine/core";
import { Deed, Kind } from "../engine/core.gen";
import { partsOf, withAnswer } from "../model/answer";
import { withoutFinding } from "../model/failure";
import { isSetup } from "../model/script-edits";
import type { RunState } from "../state/run";
import { narrowedStep } from "./postpone";

/** Matches the lines in which the library describes its own run, or chooses its notation. */
const CLAIM = /^(#|title|about|cites|words|case|note|expect|explore|open)([ =]|$)/;

/**
 * Returns a plain scenario with the steps that have run so far, and without any claim about them.
 * A node finishes its reaction to the last message. A `title` replaces the scenario's own heading.
 */
export async function stepsSoFar(
  { text, trace, position, case: chosen }: RunState,
  core: Pick<Core, "statement">,
  title = "",
): Promise<string> {
  const lines = text.split("\n");
  const isAction = (line = "") => line.startsWith("at event ");
  const ran = new Set<number>();
  let last = -1; // the last event of a step in the scenario's sequence
  for (let i = 0; i < position; i++) {
    ran.add(trace.line(i) - 1);
    if (trace.line(i) && !isAction(lines[trace.line(i) - 1])) last = i;
  }
  const current = last < 0 ? -1 : trace.line(last) - 1;
  const kept = title ? [`title ${title}`] : [];
  for (const [n, line] of linesOfRun(lines, chosen)) {
    const isHeading = /^(title|about)[ =]/.test(line);
    const hasRun = isAction(line) ? ran.has(n) : n <= current;
    if (!(isHeading || isSetup(line) || hasRun) || (title && CLAIM.test(line))) continue;
    const steps =
      n === current && (await narrowedStep(line, trace, core, last, (i) => i < position));
    kept.push(...(steps || [line]));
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
  const narrowed = await narrowedStep(current, trace, core, last, (i) => i < position);
  return withAnswer(text, [...answer.slice(0, stepOf(last)), ...(narrowed ?? [current])]);
}

/** Returns the lines, with their indexes, that belong to neither another case nor a control. */
function linesOfRun(lines: string[], chosen: number): [number, string][] {
  let [section, inControl] = [-1, false];
  return [...lines.entries()].filter(([, line]) => {
    if (line.startsWith("case ")) [section, inControl] = [section + 1, false];
    inControl ||= line.startsWith("control ");
    return !inControl && (section < 0 || section === chosen);
  });
}
