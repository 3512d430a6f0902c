// The list of errors that replaces the diagram when a scenario cannot run.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { capital } from "./search-results";

/** Whether there is no run to show because the scenario text has errors. */
export function hasOnlyErrors(app: App): boolean {
  const { describe, errors } = app.run.state;
  return !describe && errors.length > 0;
}

/** Renders a message from the core, showing the words between backquotes as code. */
export function withCodeSpans(sentence: string): (string | TemplateResult)[] {
  return sentence.split("`").map((part, i) => (i % 2 ? html`<code>${part}</code>` : part));
}

/** Renders the number of a line, as a button that opens the editor there. */
export function lineLink(app: App, line: number): TemplateResult | typeof nothing {
  if (line < 1) return nothing;
  const edit = (): void => {
    app.show("text");
    app.store.set({ editing: true, lineToEdit: line });
  };
  return html`<button class="jump line-link" @click=${edit}>Line ${line}</button>`;
}

export function errorBoard(app: App): TemplateResult {
  const { errors, text } = app.run.state;
  const { tab } = app.store.state;
  const lines = text.split("\n");
  const showScenario = (): void => {
    app.show("text");
    // This button disappears, and the focus would otherwise go back to the last error's link.
    document.getElementById("tab-text")?.focus();
  };
  return html`<section class="board mistakes" role="alert">
    <h2>${errors.length === 1 ? "1 error" : `${errors.length} errors`}</h2>
    <ol>
      ${errors.slice(0, 8).map(
        (e) =>
          html`<li>
            <p>${lineLink(app, e.line)} <code>${lines[e.line - 1] ?? ""}</code></p>
            <p>${withCodeSpans(capital(e.text))}</p>
          </li>`,
      )}
    </ol>
    ${
      tab === "text"
        ? nothing
        : html`<div class="actions">
            <button class="act" @click=${showScenario}>Show the scenario</button>
          </div>`
    }
  </section>`;
}
