// The label that says whether a run uses the production core or a teaching model.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";

export function codeLabel(app: App): TemplateResult | typeof nothing {
  const code = app.run.state.describe?.code;
  if (!code) return nothing;
  return html`<button class="code-label" title=${code.explanation}
    @click=${() => app.session.toast(code.explanation, 12_000)}>${code.label}</button>`;
}
