// The text of an exercise, with the steps that a student has added. A comment separates those from
// the teacher's opening steps, so a link or a saved page needs nothing but the scenario.

import { statementsOf, withKeyword } from "../engine/statements";

/** native/internal/exercise knows this comment too. Saved answers depend on its wording. */
const ANSWER_COMMENT = "# The answer begins here.";

/** The lines of an exercise, in the order in which they appear. */
interface Parts {
  /** The heading, the settings and the opening steps. */
  opening: string[];
  /** The student's steps. */
  answer: string[];
  /** The lines after the last step. */
  goals: string[];
}

export function hasAnswer(text: string): boolean {
  return text.includes(`\n${ANSWER_COMMENT}\n`);
}

/** Whether a text is a task with an answer. It can be called before the core has loaded. */
export function isAnswerTo(task: string, text: string): boolean {
  const [opening = "", rest] = text.split(`${ANSWER_COMMENT}\n`);
  return task.startsWith(opening) && rest?.endsWith(task.slice(opening.length)) === true;
}

/** Returns the index of the line at which a further step belongs. */
export function endOfSteps(text: string): number {
  const all = statementsOf(text);
  const last = all.findLast((s) => s.kind === "step" || s.kind === "unreadable");
  return last?.line ?? all.findIndex((s) => s.kind === "expect");
}

export function partsOf(text: string): Parts {
  const comment = text.split("\n").indexOf(ANSWER_COMMENT);
  const lines = text.split("\n").filter((line) => line !== ANSWER_COMMENT);
  const end = endOfSteps(lines.join("\n"));
  const start = comment < 0 ? end : Math.min(comment, end);
  return {
    opening: lines.slice(0, start),
    answer: lines.slice(start, end),
    goals: lines.slice(end),
  };
}

/** Whether one of the student's steps wipes a disk. */
export function wipesDisk(text: string): boolean {
  const comment = statementsOf(text).find((s) => s.source === ANSWER_COMMENT);
  return comment !== undefined && withKeyword(text, "wipe").some((s) => s.line > comment.line);
}

/** Replaces the student's steps. Without any, the result is the exercise as the teacher wrote it. */
export function withAnswer(text: string, steps: string[]): string {
  const { opening, goals } = partsOf(text);
  return [...opening, ...(steps.length ? [ANSWER_COMMENT] : []), ...steps, ...goals].join("\n");
}
