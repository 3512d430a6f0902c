// Where a scenario stands among those of the library: what repairs it, and what was changed in it.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Entry } from "../state/store";

/**
 * The scenarios that repair the failure of the open one, and those that it repairs. An edited text
 * may no longer do what its title says, so it names the scenario that it comes from.
 */
export function repairs(app: App): TemplateResult | typeof nothing {
  const { open } = app.run.state;
  const { library: all } = app.store.state;
  const here = all.find((e) => e.id === open);
  const changed = open ? undefined : app.deferred?.origin();
  if (changed) return html`<p class="rungs">${changed}</p>`;
  if (!here || here.next.length + here.previous.length === 0) return nothing;
  return html`<p class="rungs">
    ${repairLinks(app, "Repaired by", here.next)} ${repairLinks(app, "Repairs", here.previous)}
  </p>`;
}

export function entryButton(app: App, e: Entry): TemplateResult {
  const open = () => app.openEntry(e);
  return html`<button class="jump" title=${e.title} @click=${open}>${e.id}</button>`;
}

function repairLinks(app: App, said: string, ids: string[]): TemplateResult | typeof nothing {
  const entries = app.store.state.library.filter((e) => ids.includes(e.id));
  if (!entries.length) return nothing;
  return html`<span
    >${said}
    ${entries.map((e) => entryButton(app, e))}</span
  >`;
}
