// A scenario opens as a page to read, in the layout of a lesson. A visitor can change the run right
// there, or build one from nothing, and the page always describes the run that is on screen.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Flag } from "../engine/core.gen";
import { FAILURE_TITLE } from "../model/failure";
import type { Fading } from "../model/faint";
import { isSearchAlone, searchLine } from "../panels/search-results";
import { icon } from "../ui/icons";
import { aboutOriginal, changes, ending, moments, oncePerRun, rules } from "./account";
import { codeLabel } from "./code-label";
import { cases, narrow } from "./header";
import { openMessageList } from "./menu";
import { enqueue, isActing, isNewRun, isOpenEnded, isSettled } from "./moves";
import { nextMoves } from "./next-moves";
import { askForHeading } from "./run-forms";

const INVITATION = "You are the network: no message arrives until you deliver it.";

export function readingPage(app: App): TemplateResult {
  const { open, trace, branch } = app.run.state;
  const { title, about } = app.heading;
  const isNew = isNewRun(app);
  // The old text stays until the next run is complete, so that nothing jumps under the pointer.
  const settled = (part: (app: App) => unknown) => (isSettled(app) ? part(app) : noChange);
  const derived = (part: (app: App) => unknown) => settled(() => oncePerRun(app, part));
  const moves = isSearchAlone(app) ? nothing : settled(nextMoves);
  const isOwn = isNew || (branch > 0 && !open);
  const describe = html`<button class="jump" @click=${() => askForHeading(app)}>
    ${title ? "Change the title" : "Add a title"}</button>`;
  // On a phone, the invitation below the picture is not on the first screen.
  const change = html`<button class="jump"
    @click=${() => openMessageList(app)}>Change this run</button>`;
  return html`<div class="introduction">
      <p class="trail">
        ${open ? `Scenario ${open}` : isOwn ? "Your run" : "A shared run"}
        ${codeLabel(app)} ${isOwn ? describe : narrow.matches && trace.count ? change : nothing}
      </p>
      <h1>${title || (isNew ? "A new run of Paxos" : "Untitled run")}</h1>
      ${about || isNew ? html`<p class="about">${about || INVITATION}</p>` : nothing}
      ${selection(app)} ${derived(changes)}
    </div>
    <div class="afterword" aria-busy=${isActing()}>
      ${isNew ? moves : nothing}
      <div role="status">${derived(ending)}</div>
      ${searchLine(app)} ${cases(app)} ${derived(rules)} ${settled(moments)}
      ${derived(aboutOriginal)} ${isNew ? nothing : moves}
      <button class="act" @click=${() => openWorkbench(app)}>Open in the workbench</button>
      <p class="quiet about-rings">Green rings mark the first quorum that chose the value.</p>
      <p class="quiet about-dots">Faint dots are messages that arrive later, or never.</p>
    </div>
    ${history(app)}`;
}

/** The buttons that undo and share changes. They stay in sight while the text scrolls. */
function history(app: App): TemplateResult | typeof nothing {
  const { session } = app;
  const { branches, branch, case: chosen } = app.run.state;
  const { original } = app.heading;
  if (!branches.length && !original && !isNewRun(app)) return nothing;
  const button = (name: unknown, possible: boolean, action: () => Promise<void>) =>
    html`<button class="act" ?disabled=${!possible}
      @click=${() => enqueue(app, action)}>${name}</button>`;
  // A recipient first returns to the run that was sent, and from there to the library's.
  const goBack = async () =>
    branch > 0
      ? session.undoAll()
      : original && location.assign(`#${original.id}${chosen ? `&case=${chosen}` : ""}`);
  const undo = button("Undo", session.canUndo, () => session.undo());
  const back = isNewRun(app) ? "Start again" : "Back to the original";
  return html`<div class="run-history" role="group" aria-label="Changes">
    ${branches.length || isNewRun(app) ? undo : nothing}
    ${session.canRedo ? button("Redo", true, () => session.redo()) : nothing}
    ${button(back, branch > 0 || original !== undefined, goBack)}
    <button class="act copy" @click=${app.copyLink}>${icon("link")}Copy link</button>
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
  if (isOpenEnded(app)) return { undelivered: false, crowd: narrow.matches ? 8 : 14 };
  if (app.store.state.reading || describe?.title === FAILURE_TITLE)
    return { undelivered: true, crowd: narrow.matches ? 5 : 10, keeps: resultsOfActions(app) };
  if (app.lessons.here || app.deferred?.isGame()) return undefined;
  return { undelivered: false, crowd: 20 };
}

/** Returns a test for the messages that a visitor has caused or delayed, which must stand out. */
function resultsOfActions(app: App): (send: number) => boolean {
  const { text, trace, layout, open } = app.run.state;
  if (open) return () => false;
  const lines = text.split("\n");
  return (send) =>
    Boolean(
      lines[trace.line(send) - 1]?.startsWith("at event ") ||
        (layout?.arrowOf(send)?.flags ?? 0) & Flag.Held,
    );
}
