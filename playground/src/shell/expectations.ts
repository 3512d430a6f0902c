// Shows the `expect` lines on the page to read: as the goals of an exercise, or as the reasons for
// which a shared run fails.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Expectation } from "../engine/abi";
import { hasKeyword, statementsOf } from "../engine/statements";
import type { Failure } from "../model/file-failures";
import { goalInWords, isAboutManyRuns } from "../model/goals";
import { hasBallots } from "../model/reasons";
import { WholeFile } from "../state/whole-file";
import { icon } from "../ui/icons";
import {
  failsBetweenSteps,
  goalsOf,
  hasForbiddenWipe,
  hasGeneratedClaims,
  isExercise,
  isPlainRunByHand,
  isSolved,
} from "./exercise";

type Part = TemplateResult | typeof nothing;

const wholeFile = new WholeFile();

/** Whether the expectations were written for a run from which this one was made. */
export function areInherited(app: App): boolean {
  return app.heading.original !== undefined || hasGeneratedClaims(app);
}

/** Whether `synod run` would judge more than the run on screen. The library has its own tests. */
function hasOtherRuns(app: App): boolean {
  const { parsed, text, open } = app.run.state;
  if (open || !parsed?.ok) return false;
  const hasControls = parsed.cases.some(({ controls }) => controls.length > 0);
  return parsed.runs > 1 || hasControls || statementsOf(text).some((s) => s.isAboutManyRuns);
}

/** Whether the other runs stay unchecked, because a hidden search has no progress bar or Stop. */
function skipsOtherRuns(app: App): boolean {
  return hasOtherRuns(app) && hasKeyword(app.run.state.text, "explore");
}

/** Returns the expectations that the run on screen does not meet. */
function ownFailures(app: App): Failure[] {
  const { verdict, parsed, case: chosen } = app.run.state;
  // One run of a family can miss an expectation that the family as a whole meets.
  const isFamily = (parsed?.cases?.[chosen]?.runs ?? 1) > 1;
  return (verdict?.expectations ?? [])
    .filter((e) => !e.met && !isFamily && !isAboutManyRuns(e))
    .map(({ line, text, detail }) => ({ place: "", line, text, detail }));
}

function needsOtherRuns(app: App): boolean {
  // Every click changes a library scenario again, and one failure is enough to show that.
  return hasOtherRuns(app) && !(ownFailures(app).length && areInherited(app));
}

/** Checks a scenario's other runs in the background, but only while the page can show the result. */
export function checkOtherRuns(app: App): void {
  app.store.onFrame(() => {
    const { reading, staged, tab } = app.store.state;
    const { source, verdict } = app.run.state;
    const showsText = tab === "text" && !app.calm;
    const showsResult = (reading || staged || showsText) && source === "text";
    const isWanted = showsResult && needsOtherRuns(app) && !skipsOtherRuns(app);
    const text = isWanted ? app.run.state.text : "";
    wholeFile.stopUnless(text);
    if (text && verdict && app.run.isSettled) wholeFile.check(text, () => app.store.changed());
  });
}

/** Returns why `synod run` fails the scenario, or undefined if only unchecked runs could fail it. */
export function failuresOf(app: App): Failure[] | undefined {
  const { verdict, open, text } = app.run.state;
  // The library has its own tests.
  if (!verdict || open) return [];

  const own = ownFailures(app);
  if (!needsOtherRuns(app)) return own;
  return wholeFile.failuresOf(text) ?? (own.length ? own : undefined);
}

/** Lists the expectations that a shared run does not meet, and says if some are not checked. */
export function unmetExpectations(app: App): Part {
  const failures = failuresOf(app);
  if (skipsOtherRuns(app))
    return html`${failureList(app, failures)}
      <p class="quiet unchecked">This scenario has a search, so its other runs are not checked here.
        <code>synod run</code> checks them.</p>`;
  if (!failures && !areInherited(app))
    return html`<p class="quiet">Checking the expectations of the scenario's other runs…</p>`;
  return failureList(app, failures);
}

function failureList(app: App, failures: Failure[] | undefined): Part {
  const inherited = areInherited(app);
  // The goals of an exercise have their own list.
  const goals = isExercise(app) ? goalsOf(app).map(({ text }) => text) : [];
  const listed = failures?.filter(({ text }) => !goals.includes(text));
  if (!listed?.length) return nothing;

  const item = ({ place, text, detail }: Failure) =>
    html`<li>${icon("broken")}<span>${place && `In ${place}: `}<code>${text}</code>
      <small>${detail}</small></span></li>`;
  return html`<section class="unmet ${inherited ? "" : "alarm"}">
    <b>${inherited ? "The original's expectations are not met:" : "Expectations not met:"}</b>
    <ul>${listed.map(item)}</ul>
    ${inherited ? nothing : adviceOnOrder(app)}
  </section>`;
}

/** Tells a teacher why goals that were written above the opening steps make no exercise. */
function adviceOnOrder(app: App): Part {
  if (!isPlainRunByHand(app) || !failsBetweenSteps(app)) return nothing;
  return html`<p>An expectation is checked where it is written. The goals of an exercise belong
    below its last step.</p>`;
}

/** Lists the goals of an exercise. A click changes only their ticks, so that no button moves. */
export function goalList(app: App): Part | typeof noChange {
  const { verdict } = app.run.state;
  // An impossible step has no verdict, and is about to be undone.
  if (!verdict) return noChange;
  // An answer that was written in an editor has no comment that marks it as one.
  const isFinished = verdict.passed && isPlainRunByHand(app) && !areInherited(app);
  const goals = isExercise(app) || isFinished ? goalsOf(app) : [];
  if (!goals.length) return nothing;

  const item = (goal: Expectation) =>
    html`<li class=${goal.met ? "met" : ""}>${icon(goal.met ? "holds" : "later")}
      <span>${inWords(app, goal) || html`<code>${goal.text}</code>`}</span>
      <span class="hidden">${goal.met ? "(met)" : "(not met)"}</span></li>`;
  const isDone = isExercise(app) ? isSolved(app) : isFinished;
  return html`<section class="goals ${isDone ? "solved" : ""}">
    <h2 aria-live="polite">${progress(app)}</h2>
    <ul>${goals.map(item)}</ul>
  </section>`;
}

function inWords(app: App, { text }: Expectation): string {
  return goalInWords(text, hasBallots(app.run.state.describe!));
}

/** Says how many goals are met. */
export function progress(app: App): string {
  const goals = goalsOf(app);
  const count = `${goals.filter(({ met }) => met).length} of ${goals.length} met`;
  if (!isExercise(app)) return `Expectations: ${count}`;
  if (hasForbiddenWipe(app)) return "Not solved: this exercise does not allow a wipe";
  if (isSolved(app)) return `Solved. Goals: ${count}`;
  return goals.every(({ met }) => met) ? "Goals met, but another check fails" : `Goals: ${count}`;
}

/** The goals or the unmet expectations as a paragraph of plain text, or "". */
export function plainExpectations(app: App): string {
  if (isExercise(app)) {
    const goals = goalsOf(app).map(
      (goal) => `${inWords(app, goal) || goal.text} (${goal.met ? "met" : "not met"})`,
    );
    return `${progress(app)}: ${goals.join("; ")}.`;
  }
  const failures = failuresOf(app)?.map(({ place, text, detail }) =>
    [text || detail, place && `(${place})`].join(" ").trim(),
  );
  return failures?.length ? `Expectations not met: ${failures.join("; ")}.` : "";
}
