// The state table has a row for each variable of the protocol and a column for each node. It
// highlights the cells that the current event changed, and uses the notation that the user chose.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import { PHONE_WIDTH } from "../diagram/diagram";
import type { Narrator } from "../model/narration";
import { condition } from "../model/navigation";
import type { Cell } from "../model/trace";
import { isSearchAlone } from "./search-results";

export function tables(app: App): TemplateResult | typeof nothing {
  const { describe, position, trace } = app.run.state;
  const narrator = app.run.narrator;
  if (!describe || !narrator || !describe.rows.length || isSearchAlone(app)) return nothing;
  const cells = app.run.table.at(position);
  const rows = rowsShown(app);
  const columns = app.run.visible.filter((n) =>
    rows.some((r) => has(describe.rows[r]!.nodes, n)),
  );
  const names = rows.map((r) => narrator.row(r));
  const fit = (e?: Element) => e && fitTable(e as HTMLElement, columns.length, names);
  return html`<div class="scroll" tabindex="0" role="region" aria-label="State of every node">
      <table class="state" translate="no" ${ref(fit)}>
        <caption class="hidden">
          State after event ${position} of ${trace.count}
        </caption>
        <colgroup>
          <col class="rows" />
          ${columns.map(() => html`<col />`)}
        </colgroup>
        <thead>
          <tr>
            <td></td>
            ${columns.map((n) => head(app, n))}
          </tr>
        </thead>
        <tbody>
          ${rows.map(
            (r) =>
              html`<tr>
                <th scope="row">${variable(narrator.row(r))}</th>
                ${columns.map((n) => cell(app, narrator, r, n, cells))}
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
    ${more(app, rows.length)}`;
}

/** The state in a form that fits the side panel: the variables that each node has changed. */
export function nodeStates(app: App): TemplateResult | typeof nothing {
  const { describe, position, trace } = app.run.state;
  const narrator = app.run.narrator;
  if (!describe || !narrator || !describe.rows.length || isSearchAlone(app)) return nothing;
  const cells = app.run.table.at(position);
  const rows = rowsShown(app);
  const variables = (node: number): TemplateResult[] =>
    rows.flatMap((row) => {
      const change = cells[row * describe.nodes.length + node]!;
      if (change < 0 || !has(describe.rows[row]!.nodes, node)) return [];
      const what = trace.changeCell(change);
      const event = trace.changeEvent(change);
      if (event < 0 || what.is === "absent" || what.is === "empty") return [];
      const fresh = event === position - 1;
      return html`<span class=${fresh ? "fresh" : ""}
        >${variable(narrator.row(row))} = <b>${cellText(narrator, row, what)}</b></span
      >`;
    });
  return html`<section>
    <h2>State</h2>
    <dl class="node-states" tabindex="0" translate="no">
      ${app.run.visible.map((n) => {
        const how = condition(trace, position, n);
        const set = variables(n);
        const isUntouched = how === "up" && !set.length;
        return html`<dt>${describe.nodes[n]!.name}</dt>
          <dd>
            ${how === "up" ? nothing : html`<span class="bad">${how}</span>`}
            ${isUntouched ? html`<span>unchanged</span>` : set}
          </dd>`;
      })}
    </dl>
  </section>`;
}

/**
 * Returns the variables that the selected author's notation shows, in that author's order. If the
 * notation does not list any, it returns all variables.
 */
function rowsShown(app: App): number[] {
  const { describe, words } = app.run.state;
  const { allRows } = app.store.state;
  const all = describe!.rows.map((_, r) => r);
  const drawn = describe!.tables?.[words];
  if (!drawn || allRows) return all;
  const named = drawn.map((name) => describe!.rows.findIndex((r) => r.name === name));
  const there = named.filter((r) => r >= 0);
  return there.length ? there : all;
}

function more(app: App, shown: number): TemplateResult | typeof nothing {
  const { describe, words } = app.run.state;
  const { allRows } = app.store.state;
  const all = describe!.rows.length;
  if (!describe!.tables?.[words] || (shown === all && !allRows)) return nothing;
  return html`<button class="jump" @click=${() => app.store.set({ allRows: !allRows })}>
    ${allRows ? "Show fewer variables" : `Show all ${all} variables`}
  </button>`;
}

/** Sets a minimum width at which all columns are readable. In a narrower box the table scrolls. */
function fitTable(table: HTMLElement, columns: number, names: string[]): void {
  const small = innerWidth <= PHONE_WIDTH;
  const longest = Math.max(...names.map((name) => printed(name).length));
  const first = Math.min(small ? 84 : 164, 16 + longest * (small ? 7 : 7.6));
  table.style.minWidth = `${first + columns * (small ? 54 : 76)}px`;
  table.querySelector("col")!.style.width = `${first}px`;
}

/** Returns a name as it is displayed, without the underscore that marks a subscript. */
function printed(name: string): string {
  return isIndexed(name) ? name.replace("_", "") : name;
}

/** Whether a name is one or two letters with a subscript, such as n_a. */
function isIndexed(name: string): boolean {
  return /^[A-Za-z]{1,2}_\w{1,8}$/.test(name);
}

function has(nodes: number[] | undefined, n: number): boolean {
  return nodes === undefined || nodes.includes(n);
}

function head(app: App, n: number): TemplateResult {
  const { trace, position, describe, selection } = app.run.state;
  const how = condition(trace, position, n);
  const chosen = selection?.is === "node" && selection.node === n;
  const name = describe!.nodes[n]!.name;
  return html`<th scope="col" class=${how}>
    <button
      aria-pressed=${chosen}
      title="Inspect ${name}"
      @click=${() => {
        app.run.set({ selection: { is: "node", node: n } });
        app.show("inspect");
      }}
    >
      ${name}${how === "up" ? nothing : html`<small> ${how}</small>`}
    </button>
  </th>`;
}

function cell(
  app: App,
  narrator: Narrator,
  row: number,
  node: number,
  cells: Int32Array,
): TemplateResult {
  const { trace, position, describe } = app.run.state;
  if (!has(describe!.rows[row]!.nodes, node)) return html`<td></td>`;
  const change = cells[row * describe!.nodes.length + node]!;
  const what = change < 0 ? { is: "empty" as const } : trace.changeCell(change);
  const fresh = change >= 0 && position > 0 && trace.changeEvent(change) === position - 1;
  if (what.is === "absent") return html`<td></td>`;
  const text = cellText(narrator, row, what);
  const kind = `${what.is}${fresh ? " fresh" : ""}`;
  return html`<td class=${kind} title=${text.length > 16 ? text : nothing}>${text}</td>`;
}

function cellText(narrator: Narrator, row: number, what: Cell): string {
  switch (what.is) {
    case "number":
    case "text":
      return what.text;
    case "state":
      return narrator.history(what.history);
    default:
      return narrator.emptySymbol(row);
  }
}

/** Renders a variable's name, with a subscript for names such as n_a. */
export function variable(name: string): TemplateResult {
  const [first = "", ...rest] = name.split("_");
  if (isIndexed(name)) return html`<var>${first}<sub>${rest.join("_")}</sub></var>`;
  return html`<var>${first}${rest.map((part) => html`_<wbr />${part}`)}</var>`;
}
