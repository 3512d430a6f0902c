// The stage is the presentation mode: the picture and one sentence fill the screen, or a frame in
// another page. The usual keyboard shortcuts work, and a presentation clicker steps through the
// run, or through the parts of a lesson.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { lessonSlide } from "../learn/lesson-slide";
import { stepLesson } from "../learn/lesson-steps";
import { time, withFullStop } from "../model/narration";
import { move } from "../model/navigation";
import { framed, isLocal } from "../state/screens";
import { icon } from "../ui/icons";
import { briefAccount, oncePerRun } from "./account";
import { explained } from "./caption";
import { pictureChoice } from "./cluster-picture";
import { codeLabel } from "./code-label";
import { button, slider } from "./playback";

/** How long the presentation buttons stay visible after the pointer has moved. */
const BUTTONS_MS = 2500;

/** The control that had the keyboard focus before the presentation, and gets it back afterward. */
let previousFocus: Element | null = null;

export function enterStage(app: App): void {
  previousFocus = document.querySelector(":focus-visible");
  app.openDrawer(false);
  app.store.set({ staged: true });
  fillScreen();
  showButtons();
}

let hideTimer: ReturnType<typeof setTimeout> | undefined;

/** Shows the presentation buttons for BUTTONS_MS. */
function showButtons(): void {
  clearTimeout(hideTimer);
  document.body.classList.add("awake");
  hideTimer = setTimeout(() => document.body.classList.remove("awake"), BUTTONS_MS);
}

/** Requests full screen, which browsers allow only right after a click or key press. */
function fillScreen(): void {
  if (!document.fullscreenEnabled || !navigator.userActivation?.isActive) return;
  // Ignore a refusal, because presentation mode also works in a window.
  document.documentElement.requestFullscreen().catch(() => undefined);
}

/** Ends presentation mode. Returns false if it is not active, or if the page is in a frame. */
export function leaveStage(app: App): boolean {
  if (framed || !app.store.state.staged) return false;
  app.store.set({ staged: false });
  if (document.fullscreenElement) void document.exitFullscreen().catch(() => undefined);
  requestAnimationFrame(() => previousFocus instanceof HTMLElement && previousFocus.focus());
  return true;
}

/** Whether the stage presents a lesson, rather than only its run. */
export function isLecture(app: App): boolean {
  return app.store.state.staged && app.calm && app.lessons.here !== undefined;
}

/** Handles the keys that a presentation clicker sends, wherever the focus is. */
export function pressOnStage(app: App, e: KeyboardEvent): boolean {
  const { staged, help, menu } = app.store.state;
  if (!staged || help || menu) return false;
  // Some clickers send the left and right arrows. On the slider, those still move by one event.
  const sideways = isLecture(app) && !e.shiftKey && !(e.target instanceof HTMLInputElement);
  const arrow = sideways ? { ArrowRight: 1, ArrowLeft: -1 }[e.key] : undefined;
  const by = arrow ?? { PageDown: 1, ArrowDown: 1, PageUp: -1, ArrowUp: -1 }[e.key];
  if (by) step(app, by as 1 | -1);
  else if (e.key.toLowerCase() === "p") leaveStage(app);
  // A clicker's "black screen" button sends "b". Ignore it instead of opening another scenario.
  else if (e.key !== "b") return false;
  return true;
}

function step(app: App, by: 1 | -1): void {
  if (isLecture(app)) return stepLesson(app, by);
  const { trace, position } = app.run.state;
  app.go(move(trace, position, by, "event"));
}

/** Shows the buttons when the pointer moves, and ends presentation mode when full screen ends. */
export function listenStage(app: App): void {
  for (const moved of ["pointermove", "pointerdown"])
    document.addEventListener(moved, () => app.store.state.staged && showButtons());
  document.addEventListener(
    "fullscreenchange",
    () => document.fullscreenElement ?? leaveStage(app),
  );
}

/** Shows the sentence for the current event or, before the first event, the run's title. */
export function sentence(app: App): TemplateResult {
  if (isLecture(app))
    return html`${lessonSlide(app, app.lessons.here!)}${framed ? outward(app) : nothing}`;
  const { trace, position, playing, broken, errors } = app.run.state;
  const { narrator } = app.run;
  const i = position - 1;
  const happens = narrator !== undefined && i >= 0 && i < trace.count;
  const wrong = broken || errors[0]?.text;
  return html`<h1 class=${happens || wrong ? "hidden" : ""}>
      ${app.heading.title || "Synod"}
    </h1>
    ${
      wrong
        ? html`<p class="bad" role="alert">${withFullStop(wrong)}</p>`
        : happens
          ? html`<p aria-live=${playing ? "off" : "polite"}>
              <span class="when">${time(trace.at(i))}</span
              ><span>${explained(app, i)}</span>
            </p>`
          : nothing
    }
    ${framed ? outward(app) : nothing}
    <small class="account">${codeLabel(app)} ${oncePerRun(app, briefAccount)}</small>`;
}

/** The link that opens an embedded run in the full page, in a new tab. */
function outward(app: App): TemplateResult {
  const { short, link } = app.store.state;
  return html`<a class="outward" href=${short || link || "./"} target="_blank" rel="noopener"
    >Open in Synod</a
  >`;
}

/** Shows the run's link as a QR code for the audience. */
async function showQR(app: App): Promise<void> {
  const { showQR } = await import("../export/exports");
  await showQR(app);
}

export function stageButtons(app: App): TemplateResult {
  const { trace, position, playing } = app.run.state;
  const none = trace.count === 0;
  const hasCode = !framed && !isLocal(app.address.base);
  return html`<div class="keys" role="group" aria-label="Playback">
      ${button(none, "back", "Step back (Page ↑)", () => step(app, -1), "")}
      ${button(
        none,
        playing ? "pause" : "play",
        playing ? "Pause (Space)" : "Play (Space)",
        () => app.player.toggle(),
        "primary",
      )}
      ${button(none, "next", "Step forward (Page ↓)", () => step(app, 1), "")}
    </div>
    ${slider(app)}
    <output class="count" aria-live="off">${position}<span> / ${trace.count}</span></output>
    ${pictureChoice(app)}
    ${hasCode ? button(none, "code", "QR code", () => void showQR(app), "") : nothing}
    ${
      document.fullscreenEnabled && !document.fullscreenElement
        ? button(false, "full", "Full screen", fillScreen, "")
        : nothing
    }
    ${
      framed
        ? nothing
        : html`<button
            class="solid"
            title="Show the whole page (Esc)"
            @click=${() => leaveStage(app)}
          >
            ${icon("close")}<span>Leave</span>
          </button>`
    }`;
}
