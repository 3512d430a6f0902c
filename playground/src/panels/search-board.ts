// The summary of a search. It replaces the diagram when a scenario has a search but no events.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Describe, Expectation, Exploration } from "../engine/abi";
import { icon } from "../ui/icons";
import { figures, headline, progressOf } from "./search-figures";
import { controls, explorations, formatCount, isSearchAlone, runningOne } from "./search-results";
import type { SettingsApp } from "./settings-form";
import { voteAnswers } from "./vote-answer";

export function searchBoard(app: SettingsApp): TemplateResult | typeof nothing {
  if (!isSearchAlone(app)) return nothing;
  const all = explorations(app);
  const at = runningOne(all);
  return html`${all.map((x) => (x.answers.length ? voteAnswers : search)(app, x, x === at))}`;
}

function search(app: App, x: Exploration, goesOn: boolean): TemplateResult {
  const { describe, verdict } = app.run.state;
  return html`<section class="board searches">
    <h2>Search<code>${x.text}</code></h2>
    ${headline(x, goesOn)}
    <dl class="figures">
      ${figures(app, x).map(
        ([name, n, more]) =>
          html`<div>
            <dt>${name}</dt>
            <dd>${formatCount(n)}${more ? html` <small>${more}</small>` : nothing}</dd>
          </div>`,
      )}
    </dl>
    ${progressOf(x)}
    <div class="actions">${controls(app, x, goesOn)}</div>
    <div class="terms">
      <div>
        <h3>Bounds</h3>
        ${pairs(x.bounds)}
      </div>
      <div>
        <h3>Nodes</h3>
        ${pairs(roles(describe!))}
      </div>
      <div>
        <h3>Expectations</h3>
        ${claims(x, verdict?.expectations ?? [])}
      </div>
    </div>
  </section>`;
}

function pairs(list: [string, string][]): TemplateResult {
  return html`<dl>
    ${list.map(
      ([name, value]) =>
        html`<dt>${name}</dt>
          <dd>${value}</dd>`,
    )}
  </dl>`;
}

/** Groups the names of the nodes by role. */
function roles(describe: Describe): [string, string][] {
  const by = new Map<string, string[]>();
  for (const { name, roles } of describe.nodes) {
    const role = roles.join(", ");
    by.set(role, [...(by.get(role) ?? []), name]);
  }
  return [...by].map(([role, names]) => [role, names.join(" ")]);
}

function claims(x: Exploration, outcomes: Expectation[]): TemplateResult {
  if (!x.claims.length) return html`<p class="quiet">None.</p>`;
  return html`<ul class="claims">
    ${x.claims.map((c) => {
      const e = outcomes.find((e) => e.line === c.line && e.text === c.text);
      const how = !e ? "idle" : e.met ? "holds" : "violated";
      return html`<li class=${how}>
        ${icon(!e ? "later" : e.met ? "holds" : "broken")}
        <span
          ><code>${c.text}</code
          ><span class="hidden"> ${!e ? "not checked yet" : e.met ? "met" : "not met"}</span></span
        >
      </li>`;
    })}
  </ul>`;
}
