// The control above the diagram that chooses how much of a run is shown.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { type Detail, details } from "../state/detail";
import { isSearchAlone } from "./search-results";

export function detailChoice(app: App): TemplateResult | typeof nothing {
  const { detail } = app.store.state;
  const { describe, source } = app.run.state;
  if (!describe || source === "cluster" || isSearchAlone(app)) return nothing;
  return html`<div class="choice" role="group" aria-label="Level of detail">
    ${Object.entries(details).map(
      ([value, { name, title }]) =>
        html`<button
          value=${value}
          title=${title}
          aria-pressed=${value === detail}
          @click=${() => app.store.set({ detail: value as Detail })}
        >
          ${name}
        </button>`,
    )}
  </div>`;
}
