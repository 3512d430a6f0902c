// Lists what is wrong with the text in the scenario panel: its errors, or else the expectations that
// it does not meet, and its warnings.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { statementOf } from "../engine/statements";
import type { Failure } from "../model/file-failures";
import { hasOnlyErrors, lineLink, withCodeSpans } from "../panels/placeholder";
import { capital } from "../panels/search-results";
import type { Run } from "../state/run";
import type { Remark } from "./remarks";

/** How many problems, and how many warnings, are listed. */
const MAX_LISTED = 5;

export function problemsOf({ state }: Run, failures: Failure[]): Remark[] {
  // A text with errors has not run, so any failures are those of an earlier text.
  if (state.errors.length)
    return state.errors.map(({ line, text }) => ({ line, text: capital(text) }));
  return failures.map(({ place, line, text, detail }) => {
    // An error in another run has no text, and a violated property has no line.
    if (!text) return { line, text: capital(detail) };
    const where = place && ` in ${place}`;
    if (line) return { line, text: unmet(text, where, detail) };
    return { line, text: `The check \`${text}\` fails${where}${detail && `: ${detail}`}` };
  });
}

/** Names the expectation too, because its result alone would read as the thing that is missing. */
function unmet(text: string, where: string, result: string): string {
  const { kind, args, claims } = statementOf(text);
  // A step that never ran, or a search without an answer, also counts as an unmet expectation.
  if (kind !== "expect") return `This line fails${where}${result && `: ${result}`}`;
  const expected = `Expected \`${args.join(" ")}\`${where}`;
  if (!result) return `${expected}, but that is not met.`;
  // The result of a property or a search is no clause, but a report such as "violated: …".
  const isClause = claims.some((claim) => claim.kind !== "holds" && claim.kind !== "breaks");
  return isClause ? `${expected}, but ${result}.` : `${expected}. Actual result: ${result}`;
}

/** Counts the problems of a text, or else its lines. */
export function textStatus({ state }: Run, problems: Remark[]): TemplateResult {
  const { length } = problems;
  if (!length) return html`${state.text.trimEnd().split("\n").length} lines`;
  const noun = state.errors.length ? "error" : "failure";
  return html`<b class="bad">${length} ${noun}${length === 1 ? "" : "s"}</b>`;
}

export function messages(app: App, problems: Remark[]): TemplateResult | typeof nothing {
  const { errors, parsed, verdict } = app.run.state;
  // The board in the place of the diagram already lists the errors.
  if (hasOnlyErrors(app) && !app.store.state.editing) return nothing;
  // A warning is about a line that is valid, but may not mean what its author intended.
  const warnings = errors.length
    ? []
    : [...(parsed?.warnings ?? []), ...(verdict?.warnings ?? [])];
  if (!problems.length && !warnings.length) return nothing;

  const item = ({ line, text }: Remark) =>
    html`<li>${lineLink(app, line)} ${withCodeSpans(capital(text))}</li>`;
  const list = (kind: string, remarks: Remark[]) =>
    remarks.length
      ? html`<ul class="faults ${kind}">${remarks.slice(0, MAX_LISTED).map(item)}</ul>`
      : nothing;
  return html`<div class="messages" role=${errors.length ? "alert" : "status"}>
    ${list(errors.length ? "" : "failures", problems)} ${list("warnings", warnings)}
  </div>`;
}
