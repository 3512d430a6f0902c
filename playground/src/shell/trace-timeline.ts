// The timeline as the main picture of a trace, and the way from there to a moment's messages and back.

import { html, nothing, type TemplateResult } from "lit-html";
import { guard } from "lit-html/directives/guard.js";
import type { App } from "../app";
import { type AccountLine, withQuotes } from "../model/trace-account";
import { type ChosenMoment, describeDelay, messagesAt, remarkAbout } from "../model/trace-moment";
import { type Timeline, timelineOf } from "../timeline/format";
import { clockAt } from "../timeline/geometry";
import { type OnSelect, timelineView } from "../timeline/view";

const INVITATION = "Select a band, or a line of the account, to see the messages of that moment.";

/** Returns the timeline of the page to read. The Workbench and the stage always show the diagram. */
function timelineToRead(app: App): Timeline | undefined {
  const { source, trace } = app.run.state;
  const { reading, staged } = app.store.state;
  return source === "file" && reading && !staged ? timelineOf(trace).timeline : undefined;
}

/** Whether the timeline takes the place of the message diagram. */
export function showsTimeline(app: App): boolean {
  return timelineToRead(app) !== undefined && app.store.state.moment?.position === undefined;
}

/** Returns the events of the chosen moment, as long as the playhead is there. */
export function eventsOfMoment(app: App): ReadonlySet<number> | undefined {
  const { moment } = app.store.state;
  const isThere = timelineToRead(app) && moment?.position === app.run.state.position;
  return isThere ? moment.events : undefined;
}

/** Renders the timeline, or the bar above the messages of one of its moments. */
export function timelinePart(app: App): TemplateResult | typeof nothing {
  const timeline = timelineToRead(app);
  if (!timeline) return nothing;

  const isShown = showsTimeline(app);
  const select: OnSelect = (band, lane) => {
    const title = `${clockAt(timeline, band.from)} ${lane.name}: ${band.label}`;
    choose(app, { ...messagesAt(app.run.state.trace, band.from * 1000), title, line: undefined });
  };
  // Playback renders the page in every frame, and a timeline can have hundreds of bands.
  const picture = guard([timeline], () => timelineView(timeline, select));
  // A hidden timeline keeps its tab stop, to which the focus returns.
  return html`<div class="whole-period" ?hidden=${!isShown}>${picture}</div>
    <div class="chosen-moment">
      ${
        isShown
          ? nothing
          : html`<button class="act" title="Back to the timeline (Esc)"
              @click=${() => backToTimeline(app)}>← Back to the timeline</button>`
      }
      <p role="status">${isShown ? missingMessages(app, timeline) : shownMessages(app, timeline)}</p>
    </div>`;
}

function missingMessages(app: App, timeline: Timeline): TemplateResult {
  const { trace } = app.run.state;
  const { moment } = app.store.state;
  if (!moment) return html`<span class="quiet">${INVITATION}</span>`;

  const { nearest } = moment;
  const showNearest = (at: number): void => {
    const title = `${clockAt(timeline, at / 1000)} The nearest messages.`;
    choose(app, { ...messagesAt(trace, at), title, line: moment.line });
  };
  return html`<b>${moment.title}</b> ${remarkAbout(trace, moment)}
    ${
      nearest
        ? html`<button class="jump" @click=${() => showNearest(trace.at(nearest.event))}>
            Show the nearest messages, ${describeDelay(nearest.delay)}</button>`
        : nothing
    }`;
}

function shownMessages(app: App, timeline: Timeline): TemplateResult {
  const { trace, position, playing } = app.run.state;
  const moment = app.store.state.moment!;
  if (position === moment.position)
    return html`<b>${moment.title}</b> ${remarkAbout(trace, moment)}`;

  // The playhead has left the moment, so its title would mislead.
  const at = position ? trace.at(position - 1) : 0;
  return html`<b aria-hidden=${playing ? "true" : nothing}>${clockAt(timeline, at / 1000)}</b>
    ${remarkAbout(trace, { position })}`;
}

export function chooseLine(app: App, line: AccountLine): void {
  const { trace } = app.run.state;
  const title = `${line.clock} ${withQuotes(line.text)}`;
  choose(app, { ...messagesAt(trace, trace.at(line.event), line), title, line });
}

/** Shows the messages of a moment, or else says why there are none. */
function choose(app: App, moment: ChosenMoment): void {
  const hidesFocus = document.activeElement?.closest("#timeline");
  app.player.stop();
  app.store.set({ moment });
  if (moment.position !== undefined) app.go(moment.position);

  requestAnimationFrame(() => {
    // On a phone, the line that was chosen may be far below the picture.
    if (moment.position !== undefined) reveal("#narration");
    reveal(".chosen-moment");
    if (hidesFocus) document.querySelector<HTMLElement>(".chosen-moment .act")?.focus();
  });
}

/** Leaves the messages of a moment, and returns whether they were shown. */
export function backToTimeline(app: App): boolean {
  if (!timelineToRead(app) || showsTimeline(app)) return false;
  const { line } = app.store.state.moment!;
  app.player.stop();
  app.store.set({ moment: undefined });

  const origin = line ? `[data-line="${line.event}"]` : '.timeline-band[tabindex="0"]';
  requestAnimationFrame(() => {
    reveal("#timeline");
    // On a phone, scrolling to a line would hide the timeline again.
    document.querySelector<HTMLElement>(origin)?.focus({ preventScroll: line !== undefined });
  });
  return true;
}

function reveal(selector: string): void {
  document.querySelector(selector)?.scrollIntoView({ block: "nearest" });
}
