// The properties of the run as chips: each holds, is violated, or is violated later in the run.
// A click on a chip goes to the event that violates the property.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Check, Expectation } from "../engine/abi";
import { isAboutManyRuns } from "../model/goals";
import { withFullStop } from "../model/narration";
import { type Icon, icon } from "../ui/icons";
import { explainViolation } from "./causes";
import { isSearchAlone } from "./search-results";

type Status = "holds" | "violated" | "later" | "idle";

const icons: Record<Status, Icon> = {
  holds: "holds",
  violated: "broken",
  later: "later",
  idle: "unknown",
};

export function statusOf(check: Check, position: number): Status {
  if (check.status === "holds") return "holds";
  if (check.status !== "breaks") return "idle";
  return check.event < position ? "violated" : "later";
}

/** The violated properties and the unmet expectations. It is empty if there are none. */
export function failures(app: App): TemplateResult | typeof nothing {
  const { verdict, source, position } = app.run.state;
  if (source !== "text" || !verdict) return nothing;
  const isLater = (c: Check): number => Number(statusOf(c, position) === "later");
  const broken = verdict.checks
    .filter((c) => c.status === "breaks")
    .sort((a, b) => isLater(a) - isLater(b));
  const unmet = hasUnmetExpectation(app);
  if (!broken.length && !unmet) return nothing;
  return html`<section>
    <h2>What goes wrong</h2>
    ${group(app, broken)}${unmet ? expectations(app) : nothing}
  </section>`;
}

/** The results that `failures` leaves out. */
export function successes(app: App): TemplateResult {
  return html`${otherChips(app)}${hasUnmetExpectation(app) ? nothing : expectations(app)}`;
}

function hasUnmetExpectation(app: App): boolean {
  return ownExpectations(app).some((e) => !e.met && !isAboutManyRuns(e));
}

/** Leaves out what a library scenario expects of its own run, once that run has been changed. */
function ownExpectations(app: App): Expectation[] {
  const { verdict, text, open } = app.run.state;
  const inherited = new Set(open ? [] : app.heading.original?.text.split("\n"));
  const lines = text.split("\n");
  return verdict?.expectations.filter((e) => !inherited.has(lines[e.line - 1]!)) ?? [];
}

function otherChips(app: App): TemplateResult {
  const { verdict, running, pending, searching, position } = app.run.state;
  if (searching)
    return html`<p class="quiet">The properties are checked when the search finishes.</p>`;
  if (isSearchAlone(app))
    return html`<p class="quiet">This scenario only runs a search, so it has no events.</p>`;
  if ((running || pending) && !verdict) return html`<p class="quiet">Checking…</p>`;
  if (!verdict) return html`<p class="quiet">Not checked, because the run did not finish.</p>`;
  const having = (how: Status) => verdict.checks.filter((c) => statusOf(c, position) === how);
  return group(app, [...having("holds"), ...having("idle")]);
}

/** A row of chips, followed by the explanation of the one that is open. */
function group(app: App, checks: Check[]): TemplateResult {
  const { position, property } = app.run.state;
  const open = checks.find((c) => c.name === property);
  return html`<div class="chips">${checks.map((c) => chip(app, c, position))}</div>
    ${open ? meaning(app, open) : nothing}`;
}

function chip(app: App, check: Check, position: number): TemplateResult {
  const how = statusOf(check, position);
  const statusText = {
    holds: "holds",
    violated: `violated at event ${check.event + 1}`,
    later: `holds so far, violated at event ${check.event + 1}`,
    idle: "nothing to check",
  }[how];
  const breaks = how === "violated" || how === "later";
  const content = html`${icon(icons[how])}<span>${check.name}</span>${
    breaks ? html`<small aria-hidden="true">at event ${check.event + 1}</small>` : nothing
  }`;
  const title = `${check.name}: ${statusText}${check.detail ? `. ${explanation(check)}` : ""}`;
  const shownText = html`${content}<span class="hidden">${statusText}</span>`;
  const open = app.run.state.property === check.name;
  return html`<button
    class="chip ${how}"
    title=${title}
    aria-expanded=${open}
    @click=${() => (open ? app.run.set({ property: "" }) : visit(app, check))}
  >
    ${shownText}
  </button>`;
}

function explanation({ detail = "" }: Check): string {
  return `In this run, ${withFullStop(detail)}`;
}

/** Explains a property and its result. */
function meaning(app: App, check: Check): TemplateResult {
  const broken = check.status === "breaks" && check.event >= 0;
  const why = (): void => explainViolation(app, check);
  return html`<div class="meaning" role="status">
    <p><b>${check.name}</b>: ${app.store.state.meanings[check.name] ?? "…"}.</p>
    ${check.detail ? html`<p>${explanation(check)}</p>` : nothing}
    ${broken ? html`<button class="act" @click=${why}>Why?</button>` : nothing}
  </div>`;
}

function visit(app: App, check: Check): void {
  app.run.set({ property: check.name });
  void app.session.loadMeanings();
  if (check.status !== "breaks") return;
  if (check.event < 0) return app.go(app.run.state.trace.count);
  app.go(check.event + 1);
  const other = check.other ?? -1;
  app.run.set({ pair: other >= 0 ? [check.event, other] : [check.event] });
}

/** Lists the scenario's expectations, and whether each is met. */
function expectations(app: App): TemplateResult | typeof nothing {
  const all = ownExpectations(app);
  if (!all.length) return nothing;
  const list = all.filter((e) => !isAboutManyRuns(e));
  const many = all.filter(isAboutManyRuns);
  const met = list.filter((e) => e.met).length;
  return html`<details class="expectations" ?open=${met < list.length}>
    <summary>${met} of ${list.length} expectations met</summary>
    <ol>
      ${list.map(expectation)} ${many.map(expectationOfMany)}
    </ol>
  </details>`;
}

function expectationOfMany(e: Expectation): TemplateResult {
  return html`<li class="idle">
    ${icon("unknown")}
    <span><code>${e.text}</code><small>applies to all runs, so not checked here</small></span>
  </li>`;
}

function expectation(e: Expectation): TemplateResult {
  return html`<li class=${e.met ? "holds" : "violated"}>
    ${icon(e.met ? "holds" : "broken")}
    <span
      ><code>${e.text}</code
      >${e.detail && !e.met ? html`<small>${e.detail}</small>` : nothing}</span
    >
    <span class="hidden">${e.met ? "met" : "not met"}</span>
  </li>`;
}
