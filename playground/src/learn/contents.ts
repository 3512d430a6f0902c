// The table of contents below a lesson page. It stays folded, so that a page has few controls.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { inCourse, type Place } from "../state/course";
import { pathGroups } from "./path-list";

export function contents(app: App, here: Place): TemplateResult {
  const { lessons } = app;
  const item = (there: Place) => {
    const met = lessons.progress.has(there);
    const tick = html` <i role="img" aria-label="finished">✓</i>`;
    return html`<li>
      <button class="entry ${met ? "finished" : ""}" @click=${() => lessons.open(there)}
        aria-current=${there.number === here.number ? "page" : nothing}>
        <b>${there.number + 1}</b>
        <span>${there.page.title}${met ? tick : nothing}</span>
      </button>
    </li>`;
  };
  return html`<details class="contents">
    <summary>Contents</summary>
    <ol aria-label="Pages">
      ${here.path.pages.map((page, number) => item({ ...here, page, number }))}
    </ol>
    ${inCourse(here) ? html`<ul aria-label="Paths">${pathGroups(app, here.path)}</ul>` : nothing}
  </details>`;
}

/** Unfolds the contents at their list of the other paths. */
export function showOtherPaths(): void {
  const details = document.querySelector<HTMLDetailsElement>(".contents")!;
  details.open = true;
  details.querySelector("ul")!.scrollIntoView({ block: "nearest" });
  details.querySelector<HTMLElement>("ul button")?.focus();
}
