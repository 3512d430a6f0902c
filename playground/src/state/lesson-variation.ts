// A run belongs to a lesson by its `title` and `about` lines. The link to a changed lesson replaces
// both, so its recipient gets the account of a run instead of a quiz, and so does a link's preview.
// The address bar keeps the lesson's own lines.

import { actionOf, isMove, statementsOf, withKeyword, without } from "../engine/statements";
import { proseOf } from "../model/prose";
import { withHeading } from "../model/script-edits";
import { address, inCourse, type Page, type Path, places } from "./course";
import type { Lessons } from "./lessons";
import { type Original, stepsOf } from "./origin";

const TITLE = /^A variation of (the|a teacher's) lesson “(.*)”$/;

/** Returns the scenario that a link to the displayed `text` holds. */
export function sharedText(lessons: Lessons, text: string): string {
  const { here } = lessons;
  if (!here || lessons.exercise || isSolution(lessons, text)) return text;
  const { title, question } = here.page;
  const base = closestRun(here.page, text);
  const answer = question?.answers.find(({ run }) => run === base);
  if (!answer && !distance(base, text)) return text;
  const about = answer
    ? `The lesson asks: “${question!.text}” ` +
      `Its run was changed to examine the wrong answer “${answer.text}”`
    : "This is not the run that the lesson describes.";
  const whose = inCourse(here) ? "the" : "a teacher's";
  // Two lines replace two, so every step keeps its line number.
  return withHeading(
    text,
    0,
    `A variation of ${whose} lesson “${title}”`,
    about.replace(/[*`]/g, ""),
  );
}

/** Whether the only change is one move that meets the page's goal. */
function isSolution({ here, holds }: Lessons, text: string): boolean {
  return (
    holds &&
    Boolean(here!.page.deed) &&
    distance(here!.page.run, text) === 1 &&
    statementsOf(text).some(isMove)
  );
}

/** Counts the steps that only one of two texts has, except `until`, which a move can extend. */
function distance(a: string, b: string): number {
  const steps = (text: string) =>
    statementsOf(text).filter((s) => s.effect && s.keyword !== "until");
  const missing = (from: string[], text: string) =>
    steps(text).filter((s) => !from.includes(s.effect)).length;
  return missing(stepsOf(a), b) + missing(stepsOf(b), a);
}

/** Returns the page's own run or that of a wrong answer, whichever a text was made from. */
function closestRun({ run, question }: Page, text: string): string {
  const runs = [run, ...(question?.answers.flatMap((answer) => answer.run ?? []) ?? [])];
  // Two runs can have the same steps, and differ only in their notes.
  const notes = (scenario: string) => withKeyword(scenario, "note").map(actionOf).join();
  const cost = (other: string) => distance(other, text) + Number(notes(other) !== notes(text));
  return runs.reduce((best, next) => (cost(next) < cost(best) ? next : best));
}

let known: { lines: unknown; original: Original | undefined } | undefined;

/** Returns the run from which a result of `sharedText` was made. */
export function lessonOriginal(paths: Path[], text: string): Original | undefined {
  const lines = statementsOf(text);
  if (known?.lines !== lines) known = { lines, original: findOriginal(paths, text) };
  return known.original;
}

function findOriginal(paths: Path[], text: string): Original | undefined {
  const [, whose, title] = TITLE.exec(proseOf(text, "title")) ?? [];
  if (title === undefined) return undefined;
  const lesson = { id: "the lesson", title, isLesson: true };
  const at = whose === "the" && places(paths).find(({ page }) => page.title === title);
  // Without the lesson, only the changes that were made by clicking can be recognized.
  if (!at) return { ...lesson, address: "", text: without(text, isMove) };
  const { page } = at;
  return {
    ...lesson,
    address: address(at),
    text: closestRun(page, text),
    rows: page.rows ?? undefined,
  };
}
