// A lesson page on the stage or in a frame. It shows only the text of the current step, in letters
// as large as its column allows.

import { html, nothing, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import type { Page, Place } from "../state/course";
import { isFigure } from "../state/figure-frame";
import { lessonFigure } from "./lesson-figure";
import { conclusion, heading, move, question } from "./lesson-page";
import { type Step, stepLesson, stepOf } from "./lesson-steps";
import { paragraphs } from "./markup";

/** Text is not shrunk below this size. It scrolls instead. */
const SMALLEST_PX = 13;

const TITLES: Record<Step, string> = {
  question: "Question",
  move: "Move",
  event: "Result",
  conclusion: "Conclusion",
};

export function lessonSlide(app: App, here: Place): TemplateResult {
  const { page, path, number } = here;
  if (isFigure()) return lessonFigure(app, page);
  const step = stepOf(app);
  const steps = stepsOf(app, page);
  const atStart = number === 0 && step === steps[0];
  const turns = step === "conclusion" || app.lessons.exercise;
  const atEnd = turns && number === path.pages.length - 1;
  const onward = turns ? "Next page" : step === "move" ? "Make the move" : "Continue";
  // Without a question, the introduction stays, because nothing would take its place.
  const introduces = step === "question" || (!page.question && step !== "conclusion");
  // A finished exercise stays, because it offers another one.
  const asks = step !== "conclusion" || app.lessons.exercise;
  const text = html`<article class="lesson slide" data-step=${step} tabindex="0"
      ${ref((slide) => slide && queueMicrotask(() => fit(slide as HTMLElement)))}>
      ${heading(app, here)}
      ${introduces ? html`<div class="prose">${paragraphs(page.say)}</div>` : nothing}
      ${asks ? html`${question(app, page)} ${move(app, page)}` : nothing}
      <div role="status">${step === "conclusion" ? conclusion(page) : nothing}</div>
    </article>`;
  // Each step gets a new element, which is scrolled to its top.
  return html`${keyed(`${number} ${step}`, text)}
    <div class="slide-steps">
      <ol aria-label="Steps">
        ${steps.map((s) => html`<li aria-current=${s === step && "step"}>${TITLES[s]}</li>`)}
      </ol>
      <button class="act" ?disabled=${atStart} @click=${() => stepLesson(app, -1)}>Back</button>
      <button class="act on" ?disabled=${atEnd} @click=${() => stepLesson(app, 1)}>
        ${onward}
      </button>
    </div>`;
}

function stepsOf(app: App, page: Page): Step[] {
  if (app.lessons.exercise) return ["question", "conclusion"];
  const steps: Step[] = ["event", "conclusion"];
  if (page.deed) steps.unshift("move");
  if (page.question) steps.unshift("question");
  return steps;
}

/** The text and the window size for which each slide was last fitted. */
const fitted = new WeakMap<HTMLElement, string>();

/** Shrinks a slide's text until all of it is in sight, because a clicker cannot scroll. */
function fit(slide: HTMLElement): void {
  const state = `${innerWidth} ${innerHeight} ${slide.textContent}`;
  if (fitted.get(slide) === state) return;
  fitted.set(slide, state);
  slide.style.fontSize = "";
  let size = Math.floor(Number.parseFloat(getComputedStyle(slide).fontSize));
  while (slide.scrollHeight > slide.clientHeight && size > SMALLEST_PX)
    slide.style.fontSize = `${--size}px`;
}

addEventListener("resize", () => {
  const slide = document.querySelector<HTMLElement>(".slide");
  if (slide) fit(slide);
});
