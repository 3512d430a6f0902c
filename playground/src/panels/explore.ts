// The "Can this go wrong?" button and its answer. The answer has a check mark only if every search
// finished, and no option breaks a rule. Any answer other than "Yes" also says what they left out.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Exploration } from "../engine/abi";
import { statesOf } from "../engine/verdict";
import type { Counterexamples } from "../state/counterexamples";
import type { Answer, Question } from "../state/question";
import { type Icon, icon } from "../ui/icons";
import { withCodeSpans } from "./placeholder";
import { button, capital, explorations, formatCount } from "./search-results";

/** The app, with the search behind "Can this go wrong?". */
export interface ExploreApp extends App {
  question: Question;
  counterexamples: Counterexamples;
}

/** The button, the progress of the search, or the answer for the current position. */
export function questionLine(
  app: ExploreApp,
  label = "Can this go wrong?",
): TemplateResult | typeof nothing {
  const { trace, position, describe, pending, running } = app.run.state;
  const q = app.question;
  if (!describe || trace.count === 0) return nothing;
  const sameRun = q.about?.trace === trace;
  if (sameRun && q.running)
    return line(
      "going",
      html`${icon("later")}<span
          >Trying every order of events: search ${Math.max(q.running.search, 1)},
          ${states(q.running.states)}</span
        >${button("Stop", "Stop searching", () => q.stop())}`,
    );
  if (sameRun && q.about?.position === position && q.answer)
    return line("", answer(app, q.answer));
  return line(
    "",
    html`<button
      class="act ask"
      ?disabled=${pending || running}
      title="Search for a safety violation from this moment on"
      @click=${() => q.ask((found) => showFound(app, found))}
    >
      ${label}
    </button>`,
  );
}

function inSteps(count: number): string {
  return count > 0 ? `, in ${count} ${count === 1 ? "step" : "steps"}` : "";
}

function showFound(app: ExploreApp, { shortest, violation, counterexample }: Exploration): void {
  const answer = [`Yes${inSteps(shortest)}: ${violation} is violated.`];
  app.counterexamples.open(counterexample, {}, { start: "failure", answer });
}

function answer(app: ExploreApp, a: Answer): TemplateResult {
  const q = app.question;
  const { position } = q.about!;
  switch (a.is) {
    case "witnessed": {
      const breaks = a.event < position ? "has already violated" : "violates";
      return html`${outcome(
        "violated",
        html`<b>Yes</b>: this run ${breaks} <code>${a.check}</code> at event ${a.event + 1}.`,
      )}${button("Show", "Go to that event", () => app.go(a.event + 1))}`;
    }
    case "found": {
      const { shortest, violation, counterexample } = a.result;
      const verdict = html`<b>Yes</b>${inSteps(shortest)}: <code>${violation}</code> is violated.`;
      return html`${outcome("violated", verdict)}
      ${button("Watch", "Open that run at this moment; the Back button returns here", () =>
        app.counterexamples.open(counterexample, { at: position - 1 }),
      )}`;
    }
    case "none": {
      // The scenario's own `explore` line may have found a violation. That search may start from
      // another position, so the answer is "Possibly" rather than "Yes".
      const own = explorations(app).find((x) => x.violation);
      if (!own) return outcome("holds", html`<b>Not within these limits.</b> ${coverage(q)}`);
      return outcome(
        "idle",
        html`<b>Possibly</b>: the scenario's own search violates <code>${own.violation}</code>.
          ${coverage(q)}`,
      );
    }
    case "unexposed":
      return outcome("idle", html`<b>Unknown</b>: ${withCodeSpans(a.reason)}. ${coverage(q)}`);
    case "unfinished": {
      const further = button(
        "Search further",
        "Repeat the unfinished searches with more states",
        () => q.goFurther(),
      );
      const why = a.stopped ? "you stopped the search" : whyUnfinished(q);
      return html`${outcome("idle", html`<b>Unknown</b>: ${why}. ${coverage(q)}`)}
      ${q.canGoFurther ? further : nothing}`;
    }
    case "failed":
      return outcome("idle", html`<b>Unknown.</b> ${withCodeSpans(capital(a.reason))}.`);
  }
}

function whyUnfinished(q: Question): string {
  const cut = q.searches.filter((s) => !s.result.complete);
  const how = cut.every((s) => s.result.bounded === "states")
    ? `reached the limit of ${states(q.limit)}`
    : "grew too large";
  return `${cut.length} of ${q.searches.length} searches ${how} without finding a violation`;
}

/** Describes the largest search that finished or, if none did, the smallest one. */
function coverage(q: Question): TemplateResult | typeof nothing {
  const largest = q.searches.filter((s) => s.result.complete).at(-1);
  if (largest)
    return html`<span class="coverage"
      >The largest finished search found no violation in ${states(statesOf(largest.result))}. In it,
      ${largest.words}.</span
    >`;
  const [smallest] = q.searches;
  if (!smallest) return nothing;
  return html`<span class="coverage"
    >The smallest search is unfinished too. In it, ${smallest.words}.</span
  >`;
}

const icons = { violated: "broken", holds: "holds", idle: "unknown" } satisfies Record<
  string,
  Icon
>;

function outcome(how: keyof typeof icons, text: TemplateResult): TemplateResult {
  return html`<span class="outcome ${how}">${icon(icons[how])}<span>${text}</span></span>`;
}

function states(n: number): string {
  return n === 1 ? "1 state" : `${formatCount(n)} states`;
}

function line(how: string, content: TemplateResult): TemplateResult {
  return html`<div class="searching doubt ${how}" role="status">${content}</div>`;
}
