// Draws a timeline as HTML that needs no script and no inline style, so that a saved page can show
// it too. native/internal/webpage/timeline.go writes the same markup, and a test compares the two.

import { html, nothing, render, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { clickNearestBand, moveFocus, moveTabStop } from "./controls";
import type { Band, Caption, Lane, Row, Timeline } from "./format";
import {
  clockAt,
  isRaised,
  labeledTicks,
  percentage,
  type Span,
  spaceForLabel,
} from "./geometry";

/** The same text as timeline.Legend in Go. */
const LEGEND =
  "A plain bar means only that the node was running, or that the cluster had a leader. " +
  "It does not show whether clients were served. Times are in UTC.";

/** The kinds that timeline.css has a pattern for. */
const KINDS = new Set([
  "unknown",
  "leading",
  "down",
  "paused",
  "unheard",
  "critical",
  "warning",
  "no-leader",
  "no-quorum",
  "slow",
]);

export type OnSelect = (band: Band, lane: Lane) => void;

interface Drawing {
  timeline: Timeline;
  onSelect: OnSelect | undefined;
  /** The band that the Tab key reaches, until the focus has been on another one. */
  tabStop: Band | undefined;
}

/** Draws a timeline. With `onSelect`, its bands are buttons, which share one tab stop. */
export function timelineView(timeline: Timeline, onSelect?: OnSelect): TemplateResult {
  const tabStop = timeline.lanes.flatMap((lane) => lane.rows).flatMap((row) => row.bands)[0];
  const drawing = { timeline, onSelect, tabStop };
  const picture = html`<div class="timeline" role="group" aria-label="Timeline"
    @keydown=${moveFocus} @focusin=${moveTabStop}>
    <div class="timeline-lanes">
      ${axis(timeline)} ${timeline.lanes.map((lane) => laneView(drawing, lane))}
    </div>
    <p class="timeline-legend">${LEGEND}</p>
  </div>`;
  // The tab stop moves without a render, so another timeline must not reuse these elements.
  return html`${keyed(timeline, picture)}`;
}

/** Returns the markup of a timeline for a page without scripts. */
export function timelineHTML(timeline: Timeline): string {
  const box = document.createElement("div");
  render(timelineView(timeline), box);
  // lit-html marks its places with comments.
  const comments = document.createNodeIterator(box, NodeFilter.SHOW_COMMENT);
  while (comments.nextNode()) (comments.referenceNode as Comment).remove();
  return box.innerHTML;
}

/**
 * Places an element between two spacers. They are SVG elements because those take a percentage as
 * an attribute, whereas the Content Security Policy forbids a style attribute.
 */
function placed(timeline: Timeline, { from, to }: Span, element: TemplateResult): TemplateResult {
  return html`<div class="timeline-layer">
    <svg aria-hidden="true" width=${percentage(timeline, from)}></svg>
    ${element}
    <svg aria-hidden="true" width=${percentage(timeline, timeline.length - to)}></svg>
  </div>`;
}

function axis(timeline: Timeline): TemplateResult {
  const { wide, narrow } = labeledTicks(timeline);
  const ticks = timeline.ticks.map((tick) => {
    const classes = classList("timeline-tick", {
      "if-wide": wide.includes(tick),
      "if-narrow": narrow.includes(tick),
    });
    const element = html`<div class=${classes}><span>${tick.label}</span></div>`;
    return placed(timeline, { from: tick.at, to: timeline.length }, element);
  });
  return html`<div class="timeline-axis" aria-hidden="true">${ticks}</div>`;
}

function laneView(drawing: Drawing, lane: Lane): TemplateResult {
  return html`<div class="timeline-lane">
    <div class="timeline-name">${lane.name}</div>
    <div class="timeline-rows">${lane.rows.map((row) => rowView(drawing, lane, row))}</div>
  </div>`;
}

function rowView(drawing: Drawing, lane: Lane, { bands, captions }: Row): TemplateResult {
  return html`<div class="timeline-bar" @click=${drawing.onSelect ? clickNearestBand : nothing}>
      ${bands.map((band, i) => bandView(drawing, lane, band, bands.slice(i + 1)))}
    </div>
    <div class="timeline-captions">${captions.map(captionView)}</div>`;
}

function bandView(drawing: Drawing, lane: Lane, band: Band, later: Band[]): TemplateResult {
  const { timeline, onSelect, tabStop } = drawing;
  const classes = classList(`timeline-band ${kindClass(band.kind)}`, {
    merged: band.count > 0,
    raised: isRaised(timeline, band, later),
  });
  const period = `${clockAt(timeline, band.from)} to ${clockAt(timeline, band.to)}`;
  const title = `${lane.name}: ${band.label} (${period})`;
  const select = (e: Event): void => {
    // Safari does not focus a button that is clicked.
    (e.currentTarget as HTMLElement).focus();
    onSelect!(band, lane);
  };
  const shape = onSelect
    ? html`<button class=${classes} title=${title} tabindex=${band === tabStop ? 0 : -1}
        @click=${select}></button>`
    : html`<div class=${classes} title=${title} role="img"></div>`;

  const label = html`<div class="timeline-label ${kindClass(band.kind)}" aria-hidden="true">
    <span>${band.label}</span>
  </div>`;
  const space = spaceForLabel(band, later);
  return html`${placed(timeline, band, shape)} ${placed(timeline, space, label)}`;
}

function captionView({ kind, text }: Caption): TemplateResult {
  const sample = kind ? html`<span class="timeline-sample ${kindClass(kind)}"></span>` : nothing;
  return html`<p>${sample}<span>${text}</span></p>`;
}

/** A kind from a later release is drawn neutrally, and never becomes the name of a class. */
function kindClass(kind: string): string {
  return KINDS.has(kind) ? `kind-${kind}` : "kind-other";
}

function classList(always: string, optional: Record<string, boolean>): string {
  return [always, ...Object.keys(optional).filter((name) => optional[name])].join(" ");
}
