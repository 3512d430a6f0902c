// The exercises of the teacher's guide, which the course offers too.

import { html, type TemplateResult } from "lit-html";
import guide from "../../docs/teaching.md";
import type { App } from "../app";
import { proseOf } from "../model/prose";

const EXERCISES = [...guide.matchAll(/^```exercise\r?\n(.*?)^```/gms)].map(([, text]) =>
  text!.replaceAll("\r", ""),
);

export function openExercise(app: App, text: string): void {
  app.openText(text);
  app.store.set({ reading: true, picture: undefined, continued: undefined });
}

/** Returns the exercise that follows the one with this title, if there is one. */
export function exerciseAfter(title: string): string | undefined {
  const index = EXERCISES.findIndex((text) => proseOf(text, "title") === title);
  return index < 0 ? undefined : EXERCISES[index + 1];
}

/** Like the contents, the list stays folded, so that a page of the course has few controls. */
export function exerciseList(app: App): TemplateResult {
  const item = (text: string, index: number) => html`<li>
    <button class="entry" title=${proseOf(text, "about")} @click=${() => openExercise(app, text)}>
      <b>${index + 1}</b><span>${proseOf(text, "title").replace(/^\d+\. /, "")}</span>
    </button>
  </li>`;
  return html`<details class="exercises">
    <summary>Exercises</summary>
    <ol aria-label="Exercises">${EXERCISES.map(item)}</ol>
  </details>`;
}
