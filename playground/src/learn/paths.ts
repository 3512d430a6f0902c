// Navigation through the lessons of the course, and through the library scenarios that come from
// one document, such as a paper or a lecture.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { isFigure } from "../state/figure-frame";
import type { Entry } from "../state/store";

/**
 * Shows the open scenario's position among the library scenarios from the same paper or lecture,
 * with buttons for the previous and the next one.
 */
export function seriesNavigation(app: App): TemplateResult | typeof nothing {
  const { list, at } = seriesOf(app);
  if (at < 0) return nothing;
  const step = (by: 1 | -1, caption: string) =>
    list[at + by]
      ? html`<button class="jump" title=${list[at + by]!.title} @click=${() => turn(app, by)}>
          ${caption}
        </button>`
      : nothing;
  return html`<p class="rungs">
    <span>${at + 1} of ${list.length} in this document</span>
    <span>${step(-1, "Back")} ${step(1, "Next")}</span>
  </p>`;
}

/**
 * Returns the library scenarios from the same paper or lecture as the open scenario. `at` is the
 * open scenario's index among them, or -1.
 */
function seriesOf(app: App): { list: Entry[]; at: number } {
  const { library } = app.store.state;
  const here = library.find((e) => e.id === app.run.state.open);
  const list = library.filter((e) => e.document === here?.document);
  return { list, at: here ? list.indexOf(here) : -1 };
}

/**
 * Opens the next or previous lesson page. Outside a lesson, it opens the next or previous library
 * scenario from the same paper or lecture.
 */
export function turn(app: App, by: 1 | -1): void {
  // A figure must keep matching the text around it.
  if (isFigure()) return;
  if (app.lessons.here) return app.lessons.turn(by);
  const { list, at } = seriesOf(app);
  const next = at < 0 ? undefined : list[at + by];
  if (next) app.openEntry(next);
}
