// A page of a path, as a person sees it: what it tells, what to do, the goal, and the way on. In
// the library stand all paths, with how far one has come.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import type { Path, Place } from "../state/lessons";
import type { Entry } from "../state/store";
import { icon } from "../ui/icons";

export function lessonPage(app: App, here: Place): TemplateResult {
  const { lessons } = app;
  const { path, page, number } = here;
  const met = lessons.wasMet(here);
  // What was learnt takes the place of what was to be done, and the picture stays where it is.
  return html`<div class="lesson ${met ? "met" : ""} ${met && lessons.changed ? "done" : ""}">
    <p class="trail">
      ${path.title}<span> · ${number + 1} of ${path.pages.length}</span>
    </p>
    <h1>${page.title}</h1>
    <p class="about">${page.say}</p>
    <p class="do">${icon("hand")}<span>${marked(page.do)}</span></p>
    <button class="skip" @click=${() => app.deferred?.openArrows()}>Choose an arrow</button>
    <p class="goal" role="status">
      <span class="tick">${icon("holds")}</span>
      <span
        ><span class="hidden">${met ? "Goal met:" : "Goal:"}</span> ${page.goal}
        ${met ? html`<b class="so">${page.so}</b>` : nothing}
        ${!met && lessons.missed ? html`<b class="so">Not yet.</b>` : nothing}</span
      >
    </p>
    ${turns(app, here, met)}
  </div>`;
}

function turns(app: App, here: Place, met: boolean): TemplateResult {
  const { lessons } = app;
  const { path, number } = here;
  const last = number === path.pages.length - 1;
  const following = lessons.paths[lessons.paths.indexOf(path) + 1];
  return html`<div class="turns" ${ref(met && lessons.changed ? reveal : undefined)}>
    <button class="act" ?disabled=${number === 0} @click=${() => lessons.turn(-1)}>Back</button>
    ${
      last && following
        ? html`<button class="act on" @click=${() => lessons.open(lessons.next(following))}>
            ${following.title}
          </button>`
        : html`<button class="act on" ?disabled=${last} @click=${() => lessons.turn(1)}>
            Next
          </button>`
    }
    ${dots(app, here)}
    <span class="aids">
      ${
        lessons.changed
          ? html`<button class="jump" @click=${() => void app.session.begin(here.page.run)}>
              Start over
            </button>`
          : nothing
      }
      ${
        met && lessons.changed
          ? nothing
          : html`<button class="jump" @click=${() => void lessons.show()}>Show me</button>`
      }
      <button
        class="jump"
        aria-expanded=${app.store.state.unfolded}
        @click=${() => app.store.set({ unfolded: !app.store.state.unfolded })}
      >
        ${app.store.state.unfolded ? "Only the lesson" : "Look inside"}
      </button>
    </span>
  </div>`;
}

/** On a phone the text scrolls. Once the goal is met, the way to the next page comes into sight. */
function reveal(element: Element | undefined): void {
  queueMicrotask(() => element?.scrollIntoView({ block: "nearest" }));
}

function dots(app: App, here: Place): TemplateResult {
  const { lessons } = app;
  return html`<span class="dots" role="group" aria-label="Pages">
    ${here.path.pages.map((page, number) => {
      const there = { ...here, page, number };
      const met = lessons.wasMet(there);
      const name = `${number + 1}: ${page.title}${met ? ", goal met" : ""}`;
      return html`<button
        class=${met ? "met" : ""}
        title=${page.title}
        aria-label=${name}
        aria-current=${number === here.number ? "page" : nothing}
        @click=${() => lessons.open(there)}
      ></button>`;
    })}
  </span>`;
}

/** A text in which *stars* mark what is written on a button. */
function marked(text: string): (string | TemplateResult)[] {
  return text.split("*").map((part, i) => (i % 2 ? html`<b>${part}</b>` : part));
}

/**
 * Where the open scenario stands in its document, and the way on: each document is a path, too, in
 * its own order.
 */
export function inOrder(app: App): TemplateResult | typeof nothing {
  const { list, at } = shelfOf(app);
  if (at < 0) return nothing;
  const step = (by: 1 | -1, said: string) =>
    list[at + by]
      ? html`<button class="jump" title=${list[at + by]!.title} @click=${() => turn(app, by)}>
          ${said}
        </button>`
      : nothing;
  return html`<p class="rungs">
    <span>${at + 1} of ${list.length} in this document</span>
    <span>${step(-1, "Back")} ${step(1, "Next")}</span>
  </p>`;
}

/** The document of the open scenario, and its place there; -1: no scenario is open. */
function shelfOf(app: App): { list: Entry[]; at: number } {
  const { library } = app.store.state;
  const here = library.find((e) => e.id === app.run.state.open);
  const list = library.filter((e) => e.document === here?.document);
  return { list, at: here ? list.indexOf(here) : -1 };
}

/** Opens the next or the previous page of the path, or scenario of the document. */
export function turn(app: App, by: 1 | -1): void {
  if (app.lessons.here) return app.lessons.turn(by);
  const { list, at } = shelfOf(app);
  const next = at < 0 ? undefined : list[at + by];
  if (next) app.openEntry(next);
}

/** All paths, for the top of the library. */
export function pathList(app: App): TemplateResult | typeof nothing {
  const { lessons } = app;
  if (!lessons.paths.length) return nothing;
  return html`<ul class="paths" aria-label="Paths">
    <li><h2>Learn step by step</h2></li>
    ${lessons.paths.map((path) => pathItem(app, path))}
  </ul>`;
}

function pathItem(app: App, path: Path): TemplateResult {
  const { lessons } = app;
  const current = lessons.here?.path === path;
  return html`<li>
    <button
      class="entry"
      title=${path.about}
      aria-current=${current ? "page" : nothing}
      @click=${() => lessons.open(lessons.next(path))}
    >
      <b>${lessons.count(path)}/${path.pages.length}</b><span>${path.title}</span>
    </button>
  </li>`;
}
