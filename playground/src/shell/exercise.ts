// Recognizes an exercise: a run by hand that opens with expectations that are not met yet.
// native/internal/exercise applies the same rules when it checks the answers.

import type { App } from "../app";
import type { Expectation } from "../engine/abi";
import { hasKeyword, statementOf, withKeyword } from "../engine/statements";
import { endOfSteps, hasAnswer, wipesDisk } from "../model/answer";
import { isFromSearch } from "../model/failure";
import { isAboutManyRuns } from "../model/goals";
import { lessonOriginal } from "../state/lesson-variation";

/** Whether the page to read shows a single run by hand, which is not from the library. */
export function isPlainRunByHand({ run, store }: App): boolean {
  const { describe, text } = run.state;
  const hasOtherRuns = hasKeyword(text, "explore", "case", "control", "each", "cites");
  return store.state.reading && describe?.schedule === "by-hand" && !hasOtherRuns;
}

/** What the scenario on screen was when it was opened. The visitor's actions do not change that. */
let opened = { scenario: "", isExercise: false };

export function isExercise(app: App): boolean {
  const { text, verdict, branch } = app.run.state;
  const expectations = withKeyword(text, "expect")
    .map((s) => s.text)
    .join();
  if (!expectations || !isPlainRunByHand(app)) return false;

  // An author who edits the expectations in the Workbench has made another scenario.
  const scenario = app.run.originalText + expectations;
  if (verdict && app.run.isSettled && (scenario !== opened.scenario || branch === 0))
    opened = { scenario, isExercise: hasAnswer(text) || hasOpenGoal(app) };
  return hasAnswer(text) || (scenario === opened.scenario && opened.isExercise);
}

function hasOpenGoal(app: App): boolean {
  const all = app.run.state.verdict!.expectations;
  if (hasGeneratedClaims(app) || all.some(isAboutManyRuns)) return false;
  if (failsBetweenSteps(app) || app.run.state.describe!.fatalViolation) return false;
  return goalsOf(app).some(({ met }) => !met);
}

/** Whether an expectation fails before the last step, so that no further step can repair it. */
export function failsBetweenSteps(app: App): boolean {
  const goals = goalsOf(app);
  // The verdict also lists the steps that never ran.
  const isEarly = (e: Expectation) => statementOf(e.text).kind === "expect" && !goals.includes(e);
  return app.run.state.verdict!.expectations.some((e) => !e.met && isEarly(e));
}

/** Whether a search or a lesson wrote the expectations, to describe a run of its own. */
export function hasGeneratedClaims({ run, lessons }: App): boolean {
  const { text } = run.state;
  return (
    isFromSearch(text) ||
    lessons.here !== undefined ||
    lessonOriginal(lessons.paths, text) !== undefined
  );
}

/** Returns the expectations that are checked after the last step. */
export function goalsOf({ run }: App): Expectation[] {
  const { text, verdict } = run.state;
  const end = endOfSteps(text);
  return verdict?.expectations.filter(({ line }) => line > end) ?? [];
}

export function isWipeForbidden(app: App): boolean {
  return isExercise(app) && app.run.state.describe!.forbidsWipes === true;
}

/** An answer that was loaded or edited as text can have a wipe that the menu does not offer. */
export function hasForbiddenWipe(app: App): boolean {
  return isWipeForbidden(app) && wipesDisk(app.run.state.text);
}

export function isSolved(app: App): boolean {
  return isExercise(app) && app.run.state.verdict?.passed === true && !hasForbiddenWipe(app);
}

/** Makes each exercise open after its opening steps, whichever moment its link names. */
export function openExercisesAtTheirEnd(app: App): void {
  let shown = "";
  app.store.onFrame(() => {
    const { text, trace, verdict } = app.run.state;
    if (!verdict || !app.run.isSettled) return;
    const exercise = isExercise(app) ? app.run.originalText : "";
    if (exercise && exercise !== shown && !hasAnswer(text)) app.go(trace.count);
    shown = exercise;
  });
}
