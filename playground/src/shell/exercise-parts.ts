// The parts that only an exercise adds to the page to read.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { exerciseAfter, exerciseOf, openExercise, savedAnswers } from "../learn/exercises";
import { hasAnswer } from "../model/answer";
import { isExercise, isSolved, isWipeForbidden } from "./exercise";
import { progress } from "./expectations";
import { afterActions, isActing } from "./moves";

type Part = TemplateResult | typeof nothing;

/** Repeats the progress beside Undo, because the list of goals can scroll out of sight. */
export function tally(app: App): TemplateResult {
  const isKnown = app.run.state.verdict && app.run.isSettled;
  return html`<p class="tally">${isKnown ? progress(app) : noChange}</p>`;
}

export function saveButton(app: App): TemplateResult {
  // The first step may still be on its way.
  const canSave = hasAnswer(app.session.text) || isActing();
  return html`<button class="act copy save" ?disabled=${!canSave}
    aria-keyshortcuts="Control+S Meta+S" @click=${() => saveAnswer(app)}>Save your answer</button>`;
}

/** Whether the page shows an exercise, or an answer that its student has opened in the Workbench. */
export function hasAnswerToSave(app: App): boolean {
  return isExercise(app) || (app.run.state.source === "text" && hasAnswer(app.session.text));
}

export async function saveAnswer(app: App): Promise<void> {
  await afterActions(app);
  if (hasAnswer(app.session.text)) app.savePage();
  else app.session.toast("There is no answer to save yet. Make a move first.");
}

export function wipeNotice(app: App): Part {
  if (!isWipeForbidden(app)) return nothing;
  return html`<p class="quiet">You cannot wipe a disk in this exercise, because that would break the
    protocol even with every rule intact.</p>`;
}

export function nextExercise(app: App): Part {
  const next = isSolved(app) && exerciseAfter(app.run.state.text);
  if (!next) return nothing;
  return html`<button class="act" @click=${() => openExercise(app, next)}>Next exercise</button>`;
}

/** Records each exercise of the guide that the visitor solves, for the ticks in its lists. */
export function recordSolvedExercises(app: App): void {
  const { progress: finished } = app.lessons;
  let checked = "";
  app.store.onFrame(() => {
    const { text, branch } = app.run.state;
    if (text === checked || !app.run.isSettled || !isSolved(app)) return;
    checked = text;
    const exercise = exerciseOf(text);
    // A teacher also opens the answers of other people.
    if (!exercise || !(branch > 0 || savedAnswers(exercise).includes(text))) return;
    finished.finish(exercise.id);
    app.store.changed();
  });
}

/** The least height that stays in sight. It fits a row of proposals and a row of deliveries. */
const PEEK_PIXELS = 100;

const peeking = new ResizeObserver(measurePeek);

/**
 * Keeps the first buttons of an exercise on screen, however long its task is. The text below the
 * task is sticky, and reading.css needs to know how much of it may stay below the fold.
 */
export function keepMovesInSight(afterword: Element | undefined): void {
  peeking.disconnect();
  if (afterword) peeking.observe(afterword);
}

function measurePeek(): void {
  const afterword = document.querySelector<HTMLElement>(".afterword.peeks");
  const bar = document.querySelector<HTMLElement>(".run-history");
  if (!afterword || !bar) return;
  const { top, height } = afterword.getBoundingClientRect();
  const delivery = afterword.querySelector(".delivery")?.getBoundingClientRect();
  const peek = Math.max(PEEK_PIXELS, delivery ? delivery.bottom - top + 4 : 0);
  const { style } = document.getElementById("stage")!;
  style.setProperty("--bar-height", `${bar.offsetHeight}px`);
  style.setProperty("--below-fold", `${Math.max(0, height - peek)}px`);
}
