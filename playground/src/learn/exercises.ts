// The exercises of the teacher's guide, which the course and the library offer too.

import { html, nothing, type TemplateResult } from "lit-html";
import guide from "../../docs/teaching.md";
import type { App } from "../app";
import { isAnswerTo } from "../model/answer";
import { proseOf } from "../model/prose";
import { SavedRuns } from "../state/saved-runs";
import type { Entry } from "../state/store";

/** They have the form of the library's scenarios, so that its search finds them. */
export const EXERCISES: Entry[] = [...guide.matchAll(/^```exercise\r?\n(.*?)^```/gms)].map(
  ([, block], index) => {
    const text = block!.replaceAll("\r", "");
    return {
      id: `exercise-${index + 1}`,
      title: proseOf(text, "title").replace(/^\d+\. /, ""),
      topic: "Exercises",
      rank: index,
      document: "",
      source: "",
      place: "",
      sum: "",
      next: [],
      previous: [],
      text,
    };
  },
);

/** Returns the exercise that a scenario is, or that it answers. */
export function exerciseOf(text: string): Entry | undefined {
  return EXERCISES.find((exercise) => exercise.text === text || isAnswerTo(exercise.text, text));
}

/** Returns the visitor's answers to an exercise, the latest first. My runs has saved them. */
export function savedAnswers(exercise: Entry): string[] {
  const texts = new SavedRuns(() => localStorage).list().map(({ text }) => text);
  return texts.filter((text) => isAnswerTo(exercise.text, text));
}

/** Opens an exercise at the end of the visitor's latest answer, if there is one. */
export function openExercise(app: App, exercise: Entry): void {
  const [answer] = savedAnswers(exercise);
  if (answer) app.openText(answer, { at: Number.MAX_SAFE_INTEGER });
  else app.openText(exercise.text);
  app.store.set({ reading: true, picture: undefined, continued: undefined });
}

/** Returns the exercise that follows the one that a scenario answers, if there is one. */
export function exerciseAfter(text: string): Entry | undefined {
  const exercise = exerciseOf(text);
  return exercise && EXERCISES[exercise.rank + 1];
}

export function solvedTick(app: App, { id }: Entry): TemplateResult | typeof nothing {
  if (!app.lessons.progress.hasSolved(id)) return nothing;
  return html` <i class="solved-tick" role="img" aria-label="solved">✓</i>`;
}

/** Like the contents, the list stays folded, so that a page of the course has few controls. */
export function exerciseList(app: App): TemplateResult {
  const item = (exercise: Entry) => html`<li>
    <button class="entry" title=${proseOf(exercise.text, "about")}
      @click=${() => openExercise(app, exercise)}>
      <b>${exercise.rank + 1}</b><span>${exercise.title}${solvedTick(app, exercise)}</span>
    </button>
  </li>`;
  return html`<details class="exercises">
    <summary>Exercises</summary>
    <ol aria-label="Exercises">${EXERCISES.map(item)}</ol>
  </details>`;
}
