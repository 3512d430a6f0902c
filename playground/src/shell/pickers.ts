// The menus that choose among a scenario's cases, runs and notations.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";

/** On a phone, the menus go below the picture, because the header is full. */
export const narrow = matchMedia("(max-width: 700px)");

/**
 * Renders the menus that choose the scenario's `case` section, run and notation. They are not
 * updated while a requested run has not arrived yet.
 */
export function pickers(app: App): TemplateResult {
  const menus = html`${cases(app)}${runs(app)}${words(app)}`;
  return html`<div class="pickers">${app.run.state.pending ? noChange : menus}</div>`;
}

export function cases(app: App): TemplateResult | typeof nothing {
  const { parsed, case: chosen } = app.run.state;
  if (!parsed?.cases || parsed.cases.length < 2) return nothing;
  // The library's titles of the cases say how their runs end, which a change can make false.
  const inherited = app.heading.original?.text;
  const isTrusted = (title: string) => title && inherited !== "" && !inherited?.includes(title);
  return select(
    "Case",
    String(chosen),
    parsed.cases.map((c, i) => [
      String(i),
      isTrusted(c.title) ? `${c.name} · ${c.title}` : c.name,
    ]),
    (value) => void app.session.choose({ case: Number(value) }),
  );
}

function runs(app: App): TemplateResult | typeof nothing {
  const { parsed, case: chosen, run } = app.run.state;
  const count = parsed?.cases?.[chosen]?.runs ?? parsed?.runs ?? 1;
  if (count < 2) return nothing;
  return html`<label class="picker"
    ><span>Run</span
    ><input
      type="number"
      min="1"
      max=${count}
      .value=${String(run + 1)}
      aria-label="Run, from 1 to ${count}"
      @change=${(e: Event) => {
        const wanted = Number((e.target as HTMLInputElement).value) - 1;
        void app.session.choose({ run: Math.max(0, Math.min(count - 1, wanted || 0)) });
      }}
    /><span>of ${count}</span></label
  >`;
}

function words(app: App): TemplateResult | typeof nothing {
  const { describe, words: chosen } = app.run.state;
  if (!describe || describe.vocabularies.length < 2) return nothing;
  const choices = describe.vocabularies.map((v): [string, string] => [v, nameOf(v)]);
  return select("Notation", chosen, choices, (value) => app.run.set({ words: value }));
}

function nameOf(vocabulary: string): string {
  return vocabulary === "eth" ? "ETH" : vocabulary.charAt(0).toUpperCase() + vocabulary.slice(1);
}

/** Renders a drop-down menu with a label. */
function select(
  label: string,
  chosen: string,
  choices: [string, string][],
  choose: (value: string) => void,
): TemplateResult {
  return html`<label class="picker"
    ><span>${label}</span
    ><select
      aria-label=${label}
      .value=${chosen}
      @change=${(e: Event) => choose((e.target as HTMLSelectElement).value)}
    >
      ${choices.map(
        ([value, text]) =>
          html`<option value=${value} ?selected=${value === chosen}>${text}</option>`,
      )}
    </select></label
  >`;
}
