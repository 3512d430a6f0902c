// The history under the cluster, and the playback controls.

import { html, nothing, type TemplateResult } from "lit-html";
import { live } from "lit-html/directives/live.js";
import type { Size } from "../cluster/geometry";
import { historyView, timeAt } from "../cluster/history";
import type { Frame } from "../engine/frame";
import { type Icon, icon } from "../ui/icons";
import { type Controller, SPEEDS } from "./controller";
import { describeWaiting } from "./waiting";

/** Formats a time like a clock: 1:05, or 1:02:05. */
function clock(ms: number): string {
  return new Date(ms)
    .toISOString()
    .slice(11, 19)
    .replace(/^00:0?|^0/, "");
}

/** Renders the history diagram below the cluster. Pressing or dragging in it moves the playhead. */
export function rewindableHistory(play: Controller, frame: Frame, size: Size): TemplateResult {
  const drag = (event: PointerEvent) => {
    const box = event.currentTarget as HTMLElement;
    if (event.type === "pointerdown") box.setPointerCapture(event.pointerId);
    if (!box.hasPointerCapture(event.pointerId)) return;
    // A touch here may be the start of a scroll, so wait until it moves or ends.
    if (event.type === "pointerdown" && event.pointerType === "touch") return;
    play.rewind(timeAt(frame.history, event.clientX - box.getBoundingClientRect().left));
  };
  return html`<div class="rewind" @pointerdown=${drag} @pointermove=${drag} @pointerup=${drag}>
    ${historyView(frame, size, play.run.end)}
  </div>`;
}

/** Says what the visitor is waiting for, or returns "". */
export function progress(play: Controller, frame: Frame): string {
  if (play.loading && !play.failure) return play.loading.notice;
  // In a replay, and after a failure, the visitor can do nothing about a request.
  if (play.replayed || play.conflict) return "";
  if (play.catching) return "Waiting for a message to catch.";
  const waiting = describeWaiting(frame, play.run.script);
  return waiting && !play.playing ? `${waiting} Press Play.` : waiting;
}

export function backToNow(play: Controller): TemplateResult | typeof nothing {
  if (!play.run.rewound) return nothing;
  const label = play.replayed ? "Skip to the end" : "Back to now";
  return html`<button class="button to-now" aria-label=${label}
    @click=${() => play.returnToPresent()}>
    ${icon("last")}<span .textContent=${label}></span>
  </button>`;
}

export function controls(play: Controller): TemplateResult {
  const { at, end } = play.run;
  const step = (label: string, shape: Icon, direction: 1 | -1) =>
    html`<button class="ghost square" aria-label=${label} title=${label}
      @click=${() => play.nudge(direction)}>${icon(shape)}</button>`;
  const toggleLogs = () => {
    play.toggleLogs();
    document.querySelector(".past")!.scrollIntoView({ block: "end" });
  };
  const value = (event: Event) => Number((event.target as HTMLInputElement).value);
  return html`${step("Step back", "back", -1)} ${step("Step forward", "next", 1)}
    <input type="range" aria-label="Time" min="0" max=${Math.ceil(end / 1000)}
      aria-valuetext="${clock(at)} of ${clock(end)}" .value=${live(String(Math.ceil(at / 1000)))}
      @input=${(event: Event) => play.rewind(value(event) * 1000)} />
    <span class="clock" .textContent=${clock(at)}></span>
    <select aria-label="Speed" @change=${(event: Event) => play.setSpeed(value(event))}>
      ${SPEEDS.map((s) => html`<option value=${s} ?selected=${s === play.speed}>${s}×</option>`)}
    </select>
    <button class="button" aria-pressed=${play.showsLogs} @click=${toggleLogs}>
      Compare logs
    </button>`;
}
