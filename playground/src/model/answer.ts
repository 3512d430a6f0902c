// The text of an exercise, with the steps that a student has added. A comment separates those from
// the teacher's opening steps, so a link or a saved page needs nothing but the scenario.

import { isSetup } from "./script-edits";

/** native/internal/exercise knows this comment too. Saved answers depend on its wording. */
const ANSWER_COMMENT = "# The answer begins here.";

const EXPECTATION = /^(at \S+ )?expect /;
const NO_STEP = /^(#|$|(title|about|cites|measure)[ =])/;

/** The lines of an exercise, in the order in which they appear. */
interface Parts {
  /** The heading, the settings and the opening steps. */
  opening: string[];
  /** The student's steps. */
  answer: string[];
  /** The lines after the last step. */
  goals: string[];
}

function isStep(line: string): boolean {
  const words = line.trim();
  return !(NO_STEP.test(words) || EXPECTATION.test(words) || isSetup(words));
}

export function hasAnswer(text: string): boolean {
  return text.includes(`\n${ANSWER_COMMENT}\n`);
}

/** Returns the index of the line at which a further step belongs. */
export function endOfSteps(lines: string[]): number {
  const last = lines.findLastIndex(isStep);
  return last < 0 ? lines.findIndex((line) => EXPECTATION.test(line.trim())) : last + 1;
}

export function partsOf(text: string): Parts {
  const comment = text.split("\n").indexOf(ANSWER_COMMENT);
  const lines = text.split("\n").filter((line) => line !== ANSWER_COMMENT);
  const end = endOfSteps(lines);
  const start = comment < 0 ? end : Math.min(comment, end);
  return {
    opening: lines.slice(0, start),
    answer: lines.slice(start, end),
    goals: lines.slice(end),
  };
}

/** Whether one of the student's steps wipes a disk. */
export function wipesDisk(text: string): boolean {
  return partsOf(text).answer.some((step) => /^\s*(at event \S+ +)?(try +)?wipe /i.test(step));
}

/** Replaces the student's steps. Without any, the result is the exercise as the teacher wrote it. */
export function withAnswer(text: string, steps: string[]): string {
  const { opening, goals } = partsOf(text);
  return [...opening, ...(steps.length ? [ANSWER_COMMENT] : []), ...steps, ...goals].join("\n");
}
