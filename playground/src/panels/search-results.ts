// The searches of the run: a line that sums them up, and their buttons.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Exploration } from "../engine/abi";
import { statesOf } from "../engine/verdict";
import { type Icon, icon } from "../ui/icons";

/** A one-line summary above the diagram, since the inspector may be showing something else. */
export function searchLine(app: App): TemplateResult | typeof nothing {
  const all = explorations(app);
  if (isSearchAlone(app)) return nothing;
  const at = runningOne(all);
  if (at) {
    const activity = at.judging
      ? `Checking ${at.judging}: ${formatCount(at.asked!)} of ${formatCount(at.toAsk!)}`
      : `Trying every order of events: ${formatCount(statesOf(at))} states`;
    return html`<p class="searching going">
      ${icon("later")}<span>${activity}</span>${controls(app, at, true)}
    </p>`;
  }
  const broken = all.find((x) => x.counterexample);
  const shown = broken ?? all.find((x) => !x.complete || x.unknown) ?? all[0];
  if (!shown) return nothing;
  const outcome = shown.outcome.replaceAll("`", "");
  return html`<p class="searching">
    <span class="outcome ${statusOf(shown)}"
      >${icon(icons[statusOf(shown)])}<span>Search result: ${outcome}.</span></span
    >
    ${controls(app, shown, false)}
  </p>`;
}

export function hasSearch(app: App): boolean {
  return explorations(app).length > 0;
}

/** Whether the run consists of a search and has no events. */
export function isSearchAlone(app: App): boolean {
  const { describe, trace } = app.run.state;
  return describe !== undefined && trace.count === 0 && hasSearch(app);
}

export function explorations(app: App): Exploration[] {
  const { verdict, searching } = app.run.state;
  return verdict?.explorations ?? searching?.explorations ?? [];
}

/** The search that is running now. The searches after it wait for their turn. */
export function runningOne(all: Exploration[]): Exploration | undefined {
  return all.find((x) => !x.over);
}

/** The buttons of a search: stop it, start it again, or open a run that it found. */
export function controls(
  app: App,
  x: Exploration,
  isRunning: boolean,
): TemplateResult | typeof nothing {
  if (isRunning)
    return button("Stop", "End the search and keep its results", () => app.session.core.stop());
  const runs = [
    ...named("Open the shortest counterexample", x.violations, (v) => [
      v.check,
      v.counterexample,
    ]),
    ...named("Open the shortest run", x.reached, (r) => [r.text, r.way]),
  ];
  if (runs.length)
    return html`${runs.map(([label, text]) =>
      button(label, "Open it as a separate run; the Back button returns here", () =>
        app.openText(text),
      ),
    )}`;
  return x.stopped ? retryButton(() => app.session.repeatSearches()) : nothing;
}

/** The button that repeats a stopped search. */
export function retryButton(retry: () => unknown): TemplateResult {
  return button(
    "Search again",
    "Start from the beginning and discard the earlier results",
    retry,
  );
}

/**
 * Returns a label and a scenario for each run that a search found. If there are several runs, each
 * label also says where its run leads.
 */
function named<T>(label: string, all: T[], of: (x: T) => [string, string]): [string, string][] {
  return all.map((x) => {
    const [what, text] = of(x);
    return [all.length > 1 ? `${label} to ${what}` : label, text];
  });
}

export function button(text: string, title: string, press: () => unknown): TemplateResult {
  return html`<button class="act" title=${title} @click=${press}>${text}</button>`;
}

type Status = "holds" | "violated" | "idle";

export function statusOf(x: Exploration): Status {
  if (x.violation) return "violated";
  if (x.unknown) return "idle";
  const answered = x.reached.length > 0 && !x.bounded && !x.stopped;
  // A search that was meant to check properties may have had nothing to check.
  const settled = x.judged ? x.safe : x.complete;
  return settled || answered ? "holds" : "idle";
}

export const icons: Record<Status, Icon> = {
  holds: "holds",
  violated: "broken",
  idle: "unknown",
};

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function formatCount(n: number): string {
  return n.toLocaleString("en");
}
