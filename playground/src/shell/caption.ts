// The sentence that describes the event at the playhead.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Kind } from "../engine/core.gen";
import { time, withFullStop } from "../model/narration";
import { whyButton } from "../panels/causes";
import { hasSearch } from "../panels/search-results";
import type { SettingsApp } from "../panels/settings-form";
import { withReason } from "./account";
import { statesOutcome } from "./reading";
import { traceCaption } from "./trace-page";

/** Whether the run is shown as part of a lesson or the game. */
const isTaught = (app: App) => app.calm && !app.store.state.reading;

/** Returns the event that the caption at a position describes, or -1. */
function captioned(app: App, position: number): number {
  let i = position - 1;
  // A run that the visitor can continue does not end, so describe its last visible event.
  const continues = app.store.state.reading && app.run.state.describe?.schedule === "by-hand";
  if (continues && i > 0 && app.run.narrator!.isHiddenEnd(i)) i = app.run.steps.snap(i) - 1;
  // A recipient has never seen the note that a change has made false, and does not miss it.
  while (app.store.state.reading && i > 0 && app.run.narrator!.withholds(i)) i--;
  // A lesson explains a violation in its own text, so describe the event before it instead.
  while (isTaught(app) && i >= 0 && app.run.state.trace.kind(i) === Kind.Violation) i--;
  return i;
}

/** Returns the caption of the displayed run at a position. */
export function captionAt(app: App, position: number): string {
  const { narrator } = app.run;
  const i = captioned(app, position);
  if (!narrator || i < 0) return "Nothing has happened yet.";
  if (isTaught(app) && narrator.withholds(i))
    return "This is not the run that the lesson describes.";
  const { trace } = narrator;
  if (trace.kind(i) !== Kind.Violation) return explained(app, i);
  const needsNoName = app.store.state.reading || trace.note(i) === "chosen-once";
  return withFullStop(needsNoName ? narrator.violation(i) : narrator.sentence(i));
}

/** Describes event i, and adds the reason if its step has chosen or adopted a value. */
export function explained(app: App, i: number): string {
  const sentence = withFullStop(app.run.narrator!.sentence(i));
  // A lesson asks the learner for these reasons.
  if (isTaught(app)) return sentence;
  return traceCaption(app, sentence, i) ?? withReason(app, sentence, i);
}

/** The sentence about the current event. A lesson shows it below the picture. */
export function now(app: SettingsApp): TemplateResult | typeof nothing {
  const { trace, position, playing } = app.run.state;
  const narrator = app.run.narrator;
  if (!narrator || (trace.count === 0 && hasSearch(app))) return nothing;
  // The account states the outcome, so the caption describes the step that has led to it.
  const isOutcome = statesOutcome(app, captioned(app, position));
  let shown = position;
  while (isOutcome && trace.kind(captioned(app, shown)) === Kind.Violation) shown--;
  const i = captioned(app, shown);
  const idle = app.run.state.source === "cluster" && trace.count === 0;
  const hint = idle ? " Writes and elections will appear here." : "";
  return html`<p class="happening ${isOutcome ? "at-outcome" : ""}"
    aria-live=${playing ? "off" : "polite"}>
    ${
      i < 0
        ? html`<span class="when">${time(0)}</span> <span>Nothing has happened yet.${hint}</span>`
        : html`<span class="when">${time(trace.at(i))}</span> <span>${captionAt(app, shown)}
          ${app.calm ? nothing : whyButton(app, i)}</span>`
    }
  </p>`;
}
