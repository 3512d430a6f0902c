// The table into which a visitor types the acceptors' last votes, to ask whether they are possible.

import { html, nothing, type TemplateResult } from "lit-html";
import { live } from "lit-html/directives/live.js";
import type { App } from "../app";
import type { LastVote } from "../engine/abi";
import { isHeading, settingOf, statementsOf } from "../engine/statements";
import { addNode } from "../model/add-node";
import { typedValue, valueWord } from "../model/script-edits";

/** More columns would not fit on a phone. A scenario may have more acceptors. */
const MAX_ACCEPTORS = 9;
const MAX_BALLOT = 2 ** 31 - 1;

const INVITATION = "No node has voted yet. To ask about a state, type the last votes.";

interface Column {
  name: string;
  ballot: string;
  value: string;
}

/** The visitor's input. It starts afresh with each question. */
interface Draft {
  origin: string;
  /** The setup lines of the run, with the acceptors that the visitor has added. */
  setup: string;
  columns: Column[];
  /** Whether the columns began with the votes of a question, rather than empty. */
  isAsked: boolean;
  /** The `contentOf` the columns when the draft began. */
  initial: string;
}

let draft: Draft | undefined;
/** The question that the visitor has just asked, until its answer has the focus. */
let asked = "";

/** The form is replaced when it is sent, so the keyboard continues from the answer. */
export function focusIfAsked(question: string, answer: Element | undefined): void {
  if (!answer || question !== asked) return;
  asked = "";
  queueMicrotask(() => (answer as HTMLElement).focus({ preventScroll: true }));
}

/** Whether the setup lines alone describe the nodes and the rules of the run on screen. */
export function canAskAboutVotes(app: App): boolean {
  const { text, control, source } = app.run.state;
  return source === "text" && control < 0 && !statementsOf(text).some((s) => s.kind === "each");
}

/** Renders the form, which begins with the given votes. `bounds` follow the votes in its question. */
export function voteForm(
  app: App,
  votes: LastVote[] = [],
  bounds: string[] = [],
): TemplateResult {
  const current = draftOf(app, votes);
  const { columns } = current;
  const ask = (e: Event): void => {
    e.preventDefault();
    asked = ["explore votes", ...columns.map(voteWord), ...bounds].join(" ");
    // Otherwise the focus would pass to another field, and a phone's keyboard would hide the answer.
    (document.activeElement as HTMLElement | null)?.blur();
    app.openText(`${current.setup}${asked}\n`);
  };
  const add = (): void => {
    const acceptors = columns.map(({ name }) => ({ name, roles: ["acceptor"], leads: false }));
    const { text, name } = addNode(current.setup, 0, "acceptor", acceptors);
    current.setup = text;
    columns.push({ name, ballot: "", value: "" });
    app.store.changed();
  };
  // A new acceptor must become the last one, which a server that is declared later would prevent.
  const canAdd = !settingOf(current.setup, "servers");
  const addButton = html`<button type="button" class="jump"
    ?disabled=${columns.length >= MAX_ACCEPTORS} @click=${add}>Add an acceptor</button>`;

  return html`<form class="vote-form" aria-label="Last votes" @submit=${ask}>
    <div class="scroll">
      <table class="state">
        <thead>
          <tr>
            <th scope="col">last vote</th>
            ${columns.map(({ name }) => html`<th scope="col">${name}</th>`)}
          </tr>
        </thead>
        <tbody>
          <tr><th scope="row">ballot</th>${columns.map((c) => ballotCell(app, c))}</tr>
          <tr><th scope="row">value</th>${columns.map((c) => valueCell(app, c))}</tr>
        </tbody>
      </table>
    </div>
    <div>
      <p class="quiet">${votes.length ? "" : INVITATION} An empty column means no vote.</p>
      <p class="vote-actions">
        <button class="act">Can this happen?</button>
        ${canAdd ? addButton : nothing}
      </p>
    </div>
  </form>`;
}

function draftOf(app: App, votes: LastVote[]): Draft {
  const { text, case: chosen, describe } = app.run.state;
  const names = describe!.nodes.filter((n) => n.roles.includes("acceptor")).map((n) => n.name);
  // The text changes before the nodes and the votes do, so each of them must start a new draft.
  const origin = JSON.stringify([text, chosen, names, votes]);
  if (draft?.origin === origin) return draft;

  const setup = statementsOf(text)
    .filter((s) => s.kind === "setup" && (s.case < 0 || s.case === chosen))
    .filter((s) => !isHeading(s) && s.keyword !== "cites")
    .map((s) => `${s.text}\n`)
    .join("");
  // A change of a rule or of the cluster must not erase votes that the visitor is still typing.
  const isAsked = votes.length > 0;
  const typed = draft && !draft.isAsked && !isAsked ? draft.columns : [];
  const columns = names.map((name, i) => {
    const kept = typed.find((column) => column.name === name);
    if (kept) return kept;
    const { ballot, value = "" } = votes[i] ?? {};
    return { name, ballot: value && String(ballot), value: typedValue(value) };
  });
  draft = { origin, setup, columns, isAsked, initial: contentOf(columns) };
  return draft;
}

/** Whether the form shows other votes than the given ones, so that their answer does not apply. */
export function isEdited(app: App, votes: LastVote[]): boolean {
  const { columns, initial } = draftOf(app, votes);
  return contentOf(columns) !== initial;
}

function contentOf(columns: Column[]): string {
  return JSON.stringify(
    columns.map(({ ballot, value }) => [ballot && Number(ballot), value.trim()]),
  );
}

function voteWord({ ballot, value }: Column): string {
  return ballot ? `(${Number(ballot)},${valueWord(value.trim())})` : "none";
}

/** Each half of a vote requires the other, so the browser points at a missing one. */
function ballotCell(app: App, column: Column): TemplateResult {
  return html`<td><input type="number" inputmode="numeric" min="0" max=${MAX_BALLOT}
    aria-label="Ballot of ${column.name}" ?required=${column.value.trim() !== ""}
    .value=${column.ballot} @input=${onInput(app, column, "ballot")}></td>`;
}

function valueCell(app: App, column: Column): TemplateResult {
  return html`<td><input maxlength="40" pattern=${column.ballot ? ".*\\S.*" : nothing}
    autocapitalize="off" autocomplete="off" spellcheck="false"
    aria-label="Value of ${column.name}" ?required=${column.ballot !== ""}
    .value=${live(column.value)} @input=${onInput(app, column, "value")}></td>`;
}

function onInput(app: App, column: Column, field: "ballot" | "value"): (e: Event) => void {
  return (e) => {
    column[field] = (e.target as HTMLInputElement).value;
    app.store.changed();
  };
}
