// Links from the open scenario to related scenarios of the library.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Entry } from "../state/store";

/**
 * Renders links to related library scenarios: those that fix the failure shown by the open
 * scenario, and those whose failure it fixes.
 */
export function relatedLinks(app: App): TemplateResult | typeof nothing {
  const { open } = app.run.state;
  const { library: all } = app.store.state;
  const here = all.find((e) => e.id === open);
  if (!here || here.next.length + here.previous.length === 0) return nothing;
  return html`<p class="rungs">
    ${repairLinks(app, "Fixed in", here.next)} ${repairLinks(app, "Fixes", here.previous)}
  </p>`;
}

export function entryButton(app: App, e: Entry): TemplateResult {
  const open = () => app.openEntry(e);
  return html`<button class="jump" title=${e.title} @click=${open}>${e.id}</button>`;
}

function repairLinks(app: App, label: string, ids: string[]): TemplateResult | typeof nothing {
  const entries = app.store.state.library.filter((e) => ids.includes(e.id));
  if (!entries.length) return nothing;
  return html`<span
    >${label}
    ${entries.map((e) => entryButton(app, e))}</span
  >`;
}
