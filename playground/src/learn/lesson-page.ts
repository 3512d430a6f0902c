// Renders the text of a lesson page: the problem, the question, the learner's task, the conclusion,
// and the navigation.

import { html, nothing, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import { type Answer, inCourse, type Page, type Place } from "../state/course";
import { isFigure } from "../state/figure-frame";
import { icon } from "../ui/icons";
import { ballotExercise } from "./ballot-page";
import { contents, showOtherPaths } from "./contents";
import { exerciseList } from "./exercises";
import { instruction } from "./instruction";
import { marked, paragraphs } from "./markup";

export function lessonPage(app: App, here: Place): TemplateResult {
  const { lessons } = app;
  const { page } = here;
  return html`${keyed(
    page.run,
    html`<article class="lesson ${lessons.concluded ? "met" : ""}" ${ref(scrollToTop)}>
      ${heading(app, here)}
      <div class="prose">${paragraphs(page.say)}</div>
      ${question(app, page)} ${move(app, page)}
      <div role="status">${lessons.concluded ? conclusion(page) : nothing}</div>
      ${turns(app, here)}
    </article>`,
  )}`;
}

export function heading(app: App, here: Place): TemplateResult {
  const { path, page, number } = here;
  const origin = app.store.state.writing ? "Preview" : "Shared with you";
  const outside = html`<p class="trail outside">${origin} · Not part of the Synod course</p>`;
  const count = html`<span> · ${number + 1} of ${path.pages.length}</span>`;
  const kind = !inCourse(here)
    ? ""
    : path === app.lessons.paths[0]
      ? "The course: "
      : "Optional: ";
  const trail = html`<p class="trail">${kind}${path.title || "Lesson"}${count}</p>`;
  return html`${inCourse(here) ? nothing : outside}
    ${path.title || path.pages.length > 1 ? trail : nothing}
    <h1>${page.title}</h1>`;
}

export function question(app: App, page: Page): TemplateResult | typeof nothing {
  if (app.lessons.exercise) return ballotExercise(app);
  const { question } = page;
  if (!question) return nothing;
  return html`<p id="question" class="question ${app.lessons.asking ? "prompt" : ""}"
      @click=${(e: Event) => reveal((e.currentTarget as Element).nextElementSibling!)}>
      <i>${question.prediction ? "Predict" : "Your move"}</i> ${marked(question.text)}
    </p>
    <ul class="answers ${question.prediction ? "predictions" : ""}" aria-labelledby="question">
      ${question.answers.map((a) => answer(app, a, question.prediction))}
    </ul>`;
}

function answer(app: App, a: Answer, prediction: boolean): TemplateResult {
  const { lessons } = app;
  const picked = lessons.picked.includes(a);
  // A prediction is marked right or wrong only after the run. Then any answer can be clicked to see
  // its explanation.
  const revealed = lessons.done ? picked || a.right : picked && !prediction;
  const locked = prediction && !lessons.asking && !lessons.done;
  const how = revealed ? (a.right ? "right" : "wrong") : picked ? "picked" : "";
  const watch = html`<button class="jump" @click=${() => lessons.play(a.run!)}>
    Watch that happen
  </button>`;
  return html`<li class="answer-${how || "open"}">
    <button class="option" aria-pressed=${picked} aria-disabled=${locked}
      @click=${() => locked || lessons.answer(a)}>${marked(a.text)}</button>
    <div aria-live="polite">${
      revealed
        ? html`<p ${ref(lessons.done ? undefined : reveal)}>
            <b>${a.right ? "Right." : "No."}</b> ${marked(a.because)} ${a.run ? watch : nothing}
          </p>`
        : nothing
    }</div>
  </li>`;
}

export function move(app: App, page: Page): TemplateResult | typeof nothing {
  const { lessons } = app;
  const { position, describe, pending } = app.run.state;
  const detour = (text: string, button: string, click: () => void) =>
    html`<p class="do prompt" role="status">
      <span>${text} <button class="jump" @click=${click}>${button}</button>.</span>
    </p>`;
  if (lessons.missed)
    return detour(
      "That move leads to a different run. Explore it if you like, and then",
      "try again",
      () => startOver(app, page),
    );
  if (lessons.shownMistake && lessons.done)
    return detour("The picture shows another run.", "Return to the lesson", () => lessons.show());
  if (!page.deed || lessons.asking || lessons.concluded) return nothing;
  if (!lessons.changed && !pending && describe && position > describe.openAt + 1)
    return detour("The run has gone on without your move.", "Go back", () => lessons.awaitMove());
  return html`<p class="do prompt" role="status">
      ${icon("hand")}<span>${instruction(page)}</span>
    </p>
    <button class="skip" @click=${() => app.openMessageList()}>Choose a message</button>`;
}

export function startOver({ lessons }: App, page: Page): void {
  // A figure leaves the question to the article, and goes straight to the move.
  if (isFigure() && page.deed) lessons.awaitMove();
  else lessons.restart();
}

export function conclusion(page: Page): TemplateResult {
  return html`<div class="so prose" ${ref(revealOutcome)}>
    <p class="goal"><span class="tick">${icon("holds")}</span><span>${marked(page.goal)}</span></p>
    ${page.so ? paragraphs(page.so) : nothing}
  </div>`;
}

/**
 * Scrolls to a page's conclusion. A wrong prediction is marked at the same moment, and its
 * explanation takes priority if there is no space for both.
 */
function revealOutcome(conclusion: Element | undefined): void {
  reveal(conclusion);
  queueMicrotask(() => {
    const mistake = conclusion?.closest(".lesson")?.querySelector(".predictions .answer-wrong");
    if (!mistake) return;
    reveal(mistake);
    reveal(mistake.querySelector("p")!);
  });
}

/** Scrolls a newly opened page to its top. */
function scrollToTop(page: Element | undefined): void {
  queueMicrotask(() => {
    for (let box = page?.parentElement; box; box = box.parentElement) box.scrollTop = 0;
  });
}

/** Scrolls an element into view. If it does not fit, its beginning is shown. */
function reveal(element: Element | undefined): void {
  queueMicrotask(() => {
    for (const part of [element, element?.firstElementChild])
      part?.scrollIntoView({ block: "nearest" });
  });
}

function turns(app: App, here: Place): TemplateResult {
  const { lessons } = app;
  const { path, page, number } = here;
  const last = number === path.pages.length - 1;
  const offersPaths = last && inCourse(here);
  const next = () => (offersPaths ? showOtherPaths() : lessons.turn(1));
  const aid = (text: string, click: () => void) =>
    html`<button class="jump" @click=${click}>${text}</button>`;
  const showCode = (): void =>
    void import("./code-table").then(
      (table) => table.openCodeTable(),
      () => app.session.toast("The table could not be loaded. Check your connection."),
    );
  const begun =
    lessons.changed || lessons.shownMistake || lessons.done || lessons.picked.length > 0;
  const alone = !inCourse(here) && path.pages.length === 1;
  const buttons = html`<div class="turns">
      <button class="act" ?disabled=${number === 0} @click=${() => lessons.turn(-1)}>Back</button>
      <button class="act on" ?disabled=${last && !offersPaths} @click=${next}>
        ${offersPaths ? "Choose another path" : "Next"}
      </button>
    </div>`;
  return html`${alone ? nothing : buttons}
    <p class="aids">
      ${begun ? aid("Start over", () => lessons.restart()) : nothing}
      ${page.deed && !lessons.concluded ? aid("Show me", () => lessons.show()) : nothing}
      ${app.store.state.writing ? nothing : workbenchButton(app)}
      ${inCourse(here) ? aid("Play the game “Break it”", () => app.openGame()) : nothing}
      ${last && path === lessons.paths[0] ? aid("Find the rules in the code", showCode) : nothing}
    </p>
    ${alone ? nothing : contents(app, here)}
    ${inCourse(here) ? exerciseList(app) : nothing}
    ${app.store.state.writing ? nothing : forTeachers(here)}`;
}

function forTeachers(here: Place): TemplateResult {
  const original = inCourse(here) ? `${here.path.name}.${here.page.name}` : "shared";
  return html`<p class="teachers">
    <span class="quiet">For teachers:</span>
    <a class="jump" href="#write.${original}">Edit a copy of this lesson</a>
  </p>`;
}

/** Shows or hides the workbench's panels around a lesson or a level of the game. */
export function workbenchButton(app: App): TemplateResult {
  const { showsPanels } = app.store.state;
  return html`<button class="jump" @click=${() => app.store.set({ showsPanels: !showsPanels })}>
    ${showsPanels ? "Hide the workbench" : "Open in the workbench"}
  </button>`;
}
