// A trace with an account opens as a page to read, like a shared scenario.

import { html, nothing, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import type { ClusterApp } from "../live/cluster";
import { extentOf, traceHeader } from "../live/trace-header";
import { sensitiveNotice } from "../model/sensitive";
import { type AccountLine, accountOf, openingOf, positionOf } from "../model/trace-account";
import { withCodeSpans } from "../panels/placeholder";
import { oncePerRun, revealPicture } from "./account";
import { openWorkbench, scrollToTop } from "./reading";

/** Shows the account of a trace that has just been opened, if it has one. */
export function showAccount(app: App): void {
  const { trace } = app.run.state;
  if (!accountOf(trace).length) return;
  app.store.set({ reading: true, picture: undefined });
  app.go(openingOf(trace));
}

/** Renders the text that goes with a trace or the live cluster, in or outside the Workbench. */
export function tracePage(app: ClusterApp): TemplateResult {
  const { trace, source } = app.run.state;
  const account = source === "file" ? accountOf(trace) : [];
  if (!account.length) return traceHeader(app);
  if (!app.store.state.reading) return html`${app.deferred!.leaveButton()}${traceHeader(app)}`;

  return html`<div class="introduction">
      <p class="trail">A trace of a cluster</p>
      ${keyed(trace, html`<h1 ${ref(scrollToTop)}>${app.heading.title}</h1>`)}
      ${accountList(app, account)}
    </div>
    <div class="afterword">
      <p class="quiet">${extentOf(app)} ${oncePerRun(app, () => sensitiveNotice(trace))}</p>
      <button class="act" @click=${() => openWorkbench(app)}>Open in the workbench</button>
    </div>`;
}

function accountList(app: App, account: AccountLine[]): TemplateResult {
  const { trace, position } = app.run.state;
  const current = account.filter(({ event, clock }) => clock && event < position).at(-1);
  const show = (line: AccountLine): void => {
    app.go(positionOf(trace, line));
    revealPicture();
  };
  const item = (line: AccountLine): TemplateResult => {
    const text = withCodeSpans(line.text);
    if (!line.clock) return html`<li class="remark">${text}</li>`;
    return html`<li class=${line.beginsIncident ? "incident" : nothing}>
      <button title="Go to this moment" aria-current=${line === current ? "step" : nothing}
        @click=${() => show(line)}><time>${line.clock}</time> <span>${text}</span></button>
    </li>`;
  };
  return html`<section class="key-moments timed">
    <h2>What happened</h2>
    <ol>${account.map(item)}</ol>
  </section>`;
}
