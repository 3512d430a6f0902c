// The notice on the diagram that names the hidden nodes, and brings them back.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { isSearchAlone } from "./search-results";

export function hiddenNotice(app: App): TemplateResult | typeof nothing {
  const { hidden, describe } = app.run.state;
  if (!hidden.length || !describe || isSearchAlone(app)) return nothing;
  return html`<p class="hidden-nodes" role="status">
    <span>Hidden: ${hidden.map((n) => describe.nodes[n]!.name).join(", ")}</span>
    <button class="jump" @click=${() => app.run.set({ hidden: [] })}>Show all</button>
  </p>`;
}
