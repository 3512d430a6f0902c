// The text above the picture: the run's title, its description, and the current event.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Kind } from "../engine/core.gen";
import { seriesNavigation } from "../learn/paths";
import { relatedLinks } from "../learn/related";
import { time, withFullStop } from "../model/narration";
import { hasOnlyErrors, withCodeSpans } from "../panels/placeholder";
import { hasSearch, searchLine } from "../panels/search-results";

/** Continues the placeholder in index.html. A shared scenario can be read while the core loads. */
function welcome(app: App): TemplateResult {
  const heading = app.store.state.reading ? app.heading : undefined;
  return html`<div class="welcome">
    <h1>${heading?.title || "Synod"}</h1>
    <p class="about">${heading?.about || "Paxos that you can see, share and run."}</p>
    <p role="status">Loading the simulator…</p>
  </div>`;
}

export function story(app: App): TemplateResult {
  const { describe, broken, errors, pending } = app.run.state;
  const { tab, libraryDocument } = app.store.state;
  if (app.run.state.source !== "text")
    return html`${app.deferred?.traceHeader()}${app.store.state.reading ? nothing : now(app)}`;
  if (!describe && !broken && !errors.length) return welcome(app);
  if (app.lessons.here && !app.deferred) return welcome(app);
  if (app.store.state.reading) return app.deferred?.readingPage() ?? welcome(app);
  const title = hasOnlyErrors(app)
    ? "This text cannot run"
    : app.heading.title || (describe ? "Untitled run" : "");
  const about = hasOnlyErrors(app) ? "" : app.heading.about;
  const lesson = app.lessons.here;
  const level = lesson ? undefined : app.deferred?.game();
  // A position in a paper or lecture means something only to a reader who has chosen that source.
  const shelf = libraryDocument ? seriesNavigation(app) : nothing;
  const tools = app.deferred?.runTools();
  // The tools come first, so that they stay under the pointer when they change the description.
  return html`${app.calm || level ? nothing : html`<div class="asks">${tools}</div>`}
  ${
    lesson
      ? app.deferred?.lessonPage(lesson)
      : (level ??
        html`${app.deferred?.leaveButton()}${app.deferred?.codeLabel()}<h1>${title}</h1>
          ${about ? html`<p class="about">${about}</p>` : nothing}
          ${pending ? noChange : html`${shelf}${relatedLinks(app)}`}`)
  }
    ${lesson || level ? html`<p class="lesson-code">${app.deferred?.codeLabel()}</p>` : nothing}
    ${level ? nothing : searchLine(app)}
    ${
      broken
        ? html`<p class="alarm" role="alert">
            <b>The simulation stopped with an error.</b> ${broken} The events shown so far stay
            here, and the link in the address bar opens this run again.
          </p>`
        : nothing
    }
    ${
      errors.length && tab !== "text" && !hasOnlyErrors(app)
        ? html`<p class="alarm" role="alert">
            <b>Line ${errors[0]!.line}.</b> ${withCodeSpans(errors[0]!.text)}
            <button class="jump" @click=${() => app.show("text")}>Show the text</button>
          </p>`
        : nothing
    }
    ${app.calm ? nothing : now(app)}`;
}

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
  return (!isTaught(app) && app.deferred?.withReason(sentence, i)) || sentence;
}

/** The sentence about the current event. A lesson shows it below the picture. */
export function now(app: App): TemplateResult | typeof nothing {
  const { trace, position, playing } = app.run.state;
  const narrator = app.run.narrator;
  if (!narrator || (trace.count === 0 && hasSearch(app))) return nothing;
  // The account states the outcome, so the caption describes the step that has led to it.
  const isOutcome = app.deferred?.statesOutcome(captioned(app, position));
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
          ${app.calm ? nothing : app.deferred?.whyButton(i)}</span>`
    }
  </p>`;
}
