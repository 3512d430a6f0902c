// A trace with an account opens as a page to read, like a shared scenario.

import { html, nothing, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import { Kind } from "../engine/core.gen";
import { extentOf } from "../live/extent";
import { sensitiveNotice } from "../model/sensitive";
import {
  type AccountLine,
  accountOf,
  hasAccount,
  lineAt,
  openingOf,
  positionOf,
  withQuotes,
} from "../model/trace-account";
import type { CompareApp } from "../panels/compare";
import { withCodeSpans } from "../panels/placeholder";
import type { Heading } from "../state/origin";
import { timelineOf } from "../timeline/format";
import { oncePerRun, revealPicture } from "./account";
import { leaveButton, openWorkbench, scrollToTop } from "./reading";
import { chooseLine, showsTimeline } from "./trace-timeline";

/** Shows the account of a trace that has just been opened, if it has one. */
export function showAccount(app: App): void {
  const { trace } = app.run.state;
  if (!hasAccount(trace)) return;
  app.store.set({ reading: true, picture: undefined, moment: undefined });
  app.go(openingOf(trace));
}

/** The title of a trace with an account. `synod link --html` uses the same one. */
export const ACCOUNT_TITLE = "What happened in the cluster";

/** Returns the heading of a trace from a file or a link. */
export function traceHeading(app: App, written: Heading): Heading {
  const { trace } = app.run.state;
  // A dropped file keeps its name, whereas a link has none of its own.
  const isUnnamed = written.title === "Shared trace";
  return isUnnamed && hasAccount(trace) ? { title: ACCOUNT_TITLE, about: "" } : written;
}

/** Renders the text that goes with a trace or the live cluster, in or outside the Workbench. */
export function tracePage(app: CompareApp, header: () => unknown): TemplateResult {
  const { trace, source } = app.run.state;
  const account = source === "file" ? accountOf(trace) : [];
  if (!account.length) return html`${header()}`;
  if (!app.store.state.reading) return html`${leaveButton(app)}${header()}`;

  const { timeline, problem } = timelineOf(trace);
  const list = accountList(app, account);
  // On a phone, the picture comes between these two parts.
  return html`<div class="introduction">
      <p class="trail">A trace of a cluster</p>
      ${keyed(trace, html`<h1 ${ref(scrollToTop)}>${app.heading.title}</h1>`)}
      ${problem ? html`<p class="quiet">${problem}</p>` : nothing}
      ${timeline ? nothing : list}
    </div>
    <div class="afterword">
      ${timeline ? list : nothing}
      <p class="quiet">${oncePerRun(app, () => `${extentOf(app)} ${sensitiveNotice(trace)}`)}</p>
      <button class="act" @click=${() => openWorkbench(app)}>Open in the workbench</button>
    </div>`;
}

/** Returns the caption of event i, if a trace with an account needs another than the usual one. */
export function traceCaption(app: App, sentence: string, i: number): string | undefined {
  const { trace } = app.run.state;
  const { reading, staged } = app.store.state;
  // The users of the Workbench examine single events.
  const line = (reading || staged) && lineAt(trace, i + 1);
  if (line) return withQuotes(line.text);
  // A member's name, such as 3.2, includes the incarnation of any disk after its first.
  if (trace.kind(i) === Kind.Configure && hasAccount(trace))
    return sentence.replace(/\.(\d+)/g, " (on its disk number $1)");
  return undefined;
}

function accountList(app: App, account: AccountLine[]): TemplateResult {
  const { trace, position } = app.run.state;
  const current = showsTimeline(app)
    ? app.store.state.moment?.line
    : account.filter(({ event, clock }) => clock && event < position).at(-1);
  const show = (line: AccountLine): void => {
    if (timelineOf(trace).timeline) return chooseLine(app, line);
    app.go(positionOf(trace, line));
    // The caption is below the picture, and has its new height only after the next frame.
    requestAnimationFrame(() => {
      document.querySelector("#narration")!.scrollIntoView({ block: "nearest" });
      revealPicture();
    });
  };
  const item = (line: AccountLine): TemplateResult => {
    const text = withCodeSpans(line.text);
    if (!line.clock) return html`<li class="remark">${text}</li>`;
    return html`<li class=${line.beginsIncident ? "incident" : nothing}>
      <button title="Go to this moment" aria-current=${line === current ? "step" : nothing}
        data-line=${line.event}
        @click=${() => show(line)}><time>${line.clock}</time> <span>${text}</span></button>
    </li>`;
  };
  return html`<section class="key-moments timed" aria-label="Account">
    <ol>${account.map(item)}</ol>
  </section>`;
}
