// The text above the picture: the run's title, its description, and the current event.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { pageCores } from "../engine/cores";
import { game } from "../learn/game";
import { lessonPage } from "../learn/lesson-page";
import { seriesNavigation } from "../learn/paths";
import { relatedLinks } from "../learn/related";
import { origin } from "../learn/scenario-diff";
import { compareButton } from "../panels/compare";
import { shownAnswer } from "../panels/counterexample";
import { partitionButton } from "../panels/faults";
import { nodesButton } from "../panels/nodes";
import { hasOnlyErrors, lineLink, withCodeSpans } from "../panels/placeholder";
import { searchLine } from "../panels/search-results";
import { settingsForm } from "../panels/settings-form";
import { now } from "./caption";
import { codeLabel } from "./code-label";
import type { FullApp } from "./features";
import { liveViews } from "./features";
import { leaveButton, readingPage } from "./reading";
import { electionPage, replayToRead } from "./trace-election";
import { tracePage } from "./trace-page";

/** Continues the placeholder in index.html. A shared scenario can be read while the core loads. */
function welcome(app: App): TemplateResult {
  const heading = app.store.state.reading ? app.heading : undefined;
  return html`<div class="welcome">
    <h1>${heading?.title || "Synod"}</h1>
    <p class="about as-typed">${heading?.about || "Paxos that you can see, share and run."}</p>
    <p role="status">Loading the simulator…</p>
  </div>`;
}

export function story(app: FullApp): TemplateResult {
  const { describe, broken, errors, pending } = app.run.state;
  const { tab, libraryDocument } = app.store.state;
  const replay = replayToRead(app);
  if (replay) return electionPage(app, replay);
  if (app.run.state.source !== "text") {
    const page = tracePage(app, () => liveViews(app)?.traceHeader(app));
    return html`${page}${app.store.state.reading ? nothing : now(app)}`;
  }
  if (!describe && !broken && !errors.length) return welcome(app);
  if (app.store.state.reading) return readingPage(app);
  const title = hasOnlyErrors(app)
    ? "This text cannot run"
    : app.heading.title || (describe ? "Untitled run" : "");
  const about = hasOnlyErrors(app) ? "" : app.heading.about;
  const lesson = app.lessons.here;
  const level = lesson ? undefined : game(app);
  // A position in a paper or lecture means something only to a reader who has chosen that source.
  const shelf = libraryDocument ? seriesNavigation(app) : nothing;
  // The tools come first, so that they stay under the pointer when they change the description.
  return html`${app.calm || level ? nothing : html`<div class="asks">${runTools(app)}</div>`}
  ${
    lesson
      ? lessonPage(app, lesson)
      : (level ??
        html`${leaveButton(app)}${codeLabel(app)}<h1 class="as-typed">${title}</h1>
          ${about ? html`<p class="about as-typed">${about}</p>` : nothing}
          ${pending ? noChange : html`${shelf}${relatives(app)}`}`)
  }
    ${lesson || level ? html`<p class="lesson-code">${codeLabel(app)}</p>` : nothing}
    ${level ? nothing : searchLine(app)} ${shownAnswer(app)}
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
            ${lineLink(app, errors[0]!.line)} ${withCodeSpans(errors[0]!.text)}
            <button class="jump" @click=${() => app.show("text")}>Show the text</button>
          </p>`
        : nothing
    }
    ${app.calm ? nothing : now(app)}`;
}

/** The form of settings, and the buttons that search, compare and partition the run. */
function runTools(app: FullApp): TemplateResult {
  // The form's search has no run to compare or to change.
  const isSearch = app.run.state.source === "text" && app.experiment.current?.isSearch;
  const others = html`${compareButton(app)} ${partitionButton(app)} ${nodesButton(app, pageCores())}`;
  return html`${settingsForm(app)} ${isSearch ? nothing : others}`;
}

/** An edited scenario may no longer do what its title says, so it links only to its original. */
function relatives(app: App): TemplateResult | typeof nothing {
  const original = app.run.state.open ? undefined : origin(app);
  return original ? html`<p class="rungs">${original}</p>` : relatedLinks(app);
}
