// A shared scenario opens as a page to read, in the layout of a lesson: its title, its explanation,
// how it goes wrong, and one button that leads to the Workbench.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { FAILURE_TITLE, worstViolation } from "../model/failure";
import type { Fading } from "../model/faint";
import { withFullStop } from "../model/narration";
import { isSearchAlone, searchLine } from "../panels/search-results";
import { cases, narrow } from "./header";

/** The longest time that playing up to the violation takes. */
const PLAYED_SECONDS = 10;

export function readingPage(app: App): TemplateResult {
  const { describe, open } = app.run.state;
  const about = describe?.about?.join(" ");
  return html`<div class="introduction">
      <p class="trail">${open ? `Scenario ${open}` : "A shared scenario"}</p>
      <h1>${describe?.title || "Untitled run"}</h1>
      ${about ? html`<p class="about">${about}</p>` : nothing} ${selection(app)}
    </div>
    <div class="afterword">
      ${ending(app)} ${searchLine(app)} ${cases(app)}
      <button class="act" @click=${() => openWorkbench(app)}>Open in the workbench</button>
      <p class="quiet about-dots">Faint dots are messages that arrive later, or never.</p>
    </div>`;
}

/** Names the run or the variant that the link selects, which the explanation may not be about. */
function selection(app: App): TemplateResult | typeof nothing {
  const { parsed, case: chosen, control, run } = app.run.state;
  const { controls = [], runs = 1 } = parsed?.cases?.[chosen] ?? {};
  const variant = controls[control]?.replace(/^control /, "");
  if (!variant && runs < 2) return nothing;
  return html`<p class="selection">
    ${runs > 1 ? `This is run ${run + 1} of ${runs}.` : nothing}
    ${variant ? html`Here the same steps run with <code>${variant}</code> instead.` : nothing}
  </p>`;
}

function ending(app: App): TemplateResult | typeof nothing {
  const { trace, verdict } = app.run.state;
  const breaks = verdict?.checks.some((check) => check.status === "breaks");
  const event = breaks ? worstViolation(trace) : -1;
  if (event < 0) return nothing;
  const watch = (): void => {
    app.go(0); // the mistake may lie before the moment at which the link opens
    app.player.playTo(event + 1, PLAYED_SECONDS);
  };
  return html`<p class="alarm">
    <b>What goes wrong:</b> ${withFullStop(app.run.narrator!.violation(event))}
    <button class="jump" @click=${watch}>Watch it happen</button>
  </p>`;
}

function openWorkbench(app: App): void {
  app.player.stop();
  if (!isSearchAlone(app)) app.store.set({ picture: app.picture });
  app.address.edit();
  // The button disappears, so the keyboard continues from the player.
  requestAnimationFrame(() => document.querySelector<HTMLElement>(".keys .primary")?.focus());
}

/** Says which messages to fade. Someone who builds a run needs to see those left to deliver. */
export function fading(app: App): Fading | undefined {
  const { source, describe, verdict, searching } = app.run.state;
  // Until the run has ended, any message may still arrive.
  if (source !== "text" || !(verdict ?? searching)) return undefined;
  if (app.store.state.reading || describe?.title === FAILURE_TITLE)
    return { undelivered: true, crowd: narrow.matches ? 5 : 10 };
  if (app.lessons.here || app.deferred?.isGame()) return undefined;
  return { undelivered: false, crowd: 20 };
}
