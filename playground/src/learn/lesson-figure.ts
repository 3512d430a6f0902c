// The controls of a lesson page that is a live figure. The article around it has the page's text.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Page } from "../state/course";
import { FIGURE_CLOSED, FIGURE_READY, FRAME_PREFIX } from "../state/figure-frame";
import { ballotExercise } from "./ballot-page";
import { move, startOver } from "./lesson-page";
import { marked } from "./markup";

let started = false;

export function lessonFigure(app: App, page: Page): TemplateResult {
  const { verdict, broken } = app.run.state;
  if (!started && (verdict || broken)) {
    started = true;
    // The state must not change while it is being drawn.
    queueMicrotask(() => start(app, page));
  }
  const { short, link } = app.store.state;
  return html`<div class="lesson lesson-figure">
    <h1 class="hidden">${page.title}</h1>
    <div class="task" tabindex="0">${task(app, page)}</div>
    <p class="aids">
      <button class="jump" @click=${() => startOver(app, page)}>Start over</button>
      <button class="jump" @click=${() => app.copyLink()}>Copy link</button>
      <a class="jump" href=${short || link} target="_blank">Open in Synod</a>
      <button class="jump right" @click=${() => tellArticle(FIGURE_CLOSED)}>Close</button>
    </p>
  </div>`;
}

function task(app: App, page: Page): TemplateResult {
  const { broken } = app.run.state;
  if (broken) return html`<p class="bad" role="alert">The figure cannot run: ${broken}</p>`;
  if (app.lessons.exercise) return ballotExercise(app);
  const mistake = app.lessons.shownMistake;
  if (mistake) return html`<p>This run shows a wrong answer: <i>${marked(mistake.text)}</i></p>`;
  const instruction = move(app, page);
  if (instruction !== nothing) return instruction;
  return html`<p class="quiet">Press ▶ to play, or click a node or a message to change the run.</p>`;
}

function start(app: App, page: Page): void {
  const moment = window.name.slice(FRAME_PREFIX.length);
  const wrongAnswer = page.question?.answers[Number(moment)];
  if (wrongAnswer?.run) app.lessons.play(wrongAnswer.run);
  else if (moment === "result") app.lessons.show();
  else startOver(app, page);
  // In a figure, this element holds only the menus, which would otherwise be in no landmark.
  Object.assign(document.getElementById("over")!, { role: "region", ariaLabel: "Actions" });
  tellArticle(FIGURE_READY);
}

function tellArticle(event: string): void {
  frameElement?.dispatchEvent(new Event(event));
}
