// The dialogs in which a visitor types a value to propose, a command, or a title for the run.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Describe } from "../engine/abi";
import { Kind, Note } from "../engine/core.gen";
import { statementOf, withKeyword } from "../engine/statements";
import { nextCommand, takesAnyCommand } from "../model/commands";
import { withoutFinding } from "../model/failure";
import { isSingleValue } from "../model/reasons";
import { typedValue, valueWord, withHeading } from "../model/script-edits";
import { Dialog } from "../ui/dialog";
import { latestLeader, serversOf } from "./log-moves";
import { addStep, enqueue } from "./moves";

/** These are not names of colors, which would clash with the colors of the proposers. */
const VALUES = ["tea", "milk", "juice", "water", "cocoa"];
const LONGEST_VALUE = 60;
const LONGEST_TITLE = 120;
const LONGEST_DESCRIPTION = 4000;

/** Returns the verb with which a node starts something in the scenario language, or "". */
export function requestVerb(describe: Describe, node: number): "proposes" | "sends" | "" {
  const { roles } = describe.nodes[node]!;
  if (roles.includes("client")) return "sends";
  const proposes =
    roles.includes("proposer") || (roles.includes("server") && isSingleValue(describe));
  return proposes ? "proposes" : "";
}

/** Returns the value that a node proposed last, or else one that differs from its neighbors'. */
export function suggestedValue(app: App, node: number): string {
  const { trace } = app.run.state;
  for (let i = trace.count - 1; i >= 0; i--) {
    const proposes = trace.kind(i) === Kind.Note && trace.note(i) === Note.Proposes;
    if (proposes && trace.node(i) === node) return trace.value(i);
  }
  return VALUES[node % VALUES.length]!;
}

export function askForValue(app: App, node: number): void {
  const describe = app.run.state.describe!;
  const verb = requestVerb(describe, node);
  const start = `${describe.nodes[node]!.name} ${verb}`;
  const isCommand = verb === "sends";
  const command = takesAnyCommand(describe) ? nextCommand(app.run.state.trace, describe) : "";
  const problemOf = (value: string): string => {
    if (!value.trim()) return "Type something other than spaces.";
    if (!isCommand && namesVariable(app, value))
      return "This scenario has variables, so a name after $ would be read as one of them.";
    return excess(value, LONGEST_VALUE);
  };
  const field = html`<label>${start}
    <input required autocomplete="off" autocapitalize="off" @input=${validated(problemOf)}
      .value=${isCommand ? command : typedValue(suggestedValue(app, node))}></label>
    ${isCommand && describe.hasLog ? serverField(app) : nothing}`;
  const stepFor = ([value = "", server]: string[]): string =>
    isCommand
      ? `${start} ${value.trim()}${server ? ` to ${server}` : ""}`
      : `${start} ${valueWord(value)}`;
  ask(
    isCommand ? "Send a command" : "Propose a value",
    field,
    isCommand ? "Send" : "Propose",
    (texts) => addStep(app, stepFor(texts)),
  );
}

/** Asks to which server a client should send a command again. */
export function askToResend(app: App, client: number, command: string): void {
  const start = `${app.run.state.describe!.nodes[client]!.name} resends ${command}`;
  ask(start, serverField(app), "Resend", ([server]) => addStep(app, `${start} to ${server}`));
}

function serverField(app: App): TemplateResult {
  const describe = app.run.state.describe!;
  const leader = latestLeader(app);
  const option = (n: number) =>
    html`<option ?selected=${n === leader}>${describe.nodes[n]!.name}</option>`;
  return html`<label>to the server <select>${serversOf(describe).map(option)}</select></label>`;
}

function namesVariable(app: App, value: string): boolean {
  const { text, case: chosen } = app.run.state;
  const { hasVariables } = statementOf(`note ${valueWord(value)}`);
  return hasVariables && withKeyword(text, "each", chosen).length > 0;
}

/** Says that a text is too long, if it is. The attribute `maxlength` would cut a pasted text. */
function excess(text: string, longest: number): string {
  const { length } = [...text];
  return length > longest ? `Use at most ${longest} characters. This text has ${length}.` : "";
}

/** Returns a listener that keeps a form open while one of its fields has a problem. */
function validated(problemOf: (text: string) => string): (e: Event) => void {
  return (e) => {
    const field = e.target as HTMLInputElement;
    field.setCustomValidity(problemOf(field.value));
  };
}

export function askForHeading(app: App): void {
  const fields = html`<label>Title
      <input autocomplete="off" .value=${app.heading.title}
        @input=${validated((text) => excess(text, LONGEST_TITLE))}></label>
    <label>What should a reader notice?
      <textarea rows="5" .value=${app.heading.about}
        @input=${validated((text) => excess(text, LONGEST_DESCRIPTION))}></textarea></label>`;
  ask("Describe this run", fields, "Save", ([title = "", about = ""]) =>
    enqueue(app, async () => {
      const { text, case: chosen, position } = app.run.state;
      await app.session.rewrite(
        withHeading(withoutFinding(text), chosen, title, about),
        "title",
        "",
        {
          at: position,
        },
      );
    }),
  );
}

/** Opens a form, and passes the texts of its fields to `use` unless the visitor cancels. */
function ask(
  title: string,
  fields: TemplateResult,
  verb: string,
  use: (texts: string[]) => void,
): void {
  const submit = (e: Event): void => {
    const form = (e.target as HTMLButtonElement).form!;
    const inputs = form.querySelectorAll<HTMLInputElement>("input, textarea, select");
    if (form.checkValidity()) use([...inputs].map((input) => input.value));
  };
  new Dialog(
    title,
    html`${fields}<button class="act" @click=${submit}>${verb}</button>`,
    "run-form",
  );
  // A sandboxed frame ignores the attribute `autofocus`.
  const first = document.querySelector<HTMLElement>(".run-form :is(input, select)")!;
  first.focus();
  if (first instanceof HTMLInputElement) first.select();
}
