// The history below the cluster view is a small space-time diagram in which time runs to the right.
// Like the cluster view, it is a pure function of one frame.

import { html, nothing, type SVGTemplateResult, svg, type TemplateResult } from "lit-html";
import { type Frame, type History, WHOLE } from "../engine/frame";
import { colourOf } from "./colour";
import type { Size } from "./geometry";

/** The width of the column of names, and the margins above the first row and below the last. */
const GUTTER = 46;
const TOP = 26;
const BOTTOM = 10;
const MS_PER_PIXEL = 25;
const SHEET_MS = 5000;

/** Returns how many milliseconds fit into a history diagram that is `width` pixels wide. */
export function historySpan(width: number): number {
  return Math.round(Math.max(width - GUTTER, 100) * MS_PER_PIXEL);
}

/** Returns the time at x pixels from the left edge. */
export function timeAt(history: History, x: number): number {
  return history.from + (x - GUTTER) * MS_PER_PIXEL;
}

interface Scale {
  x(time: number): number;
  y(node: number): number;
}

/**
 * Draws the history diagram up to time `end`, and dims the part after `frame.at`.
 *
 * Repainting the arrows for every pixel of scrolling would take a third of each animation frame.
 * They are therefore drawn on a wider SVG that begins at a multiple of SHEET_MS, and scrolling only
 * moves that SVG and its overlays.
 */
export function historyView(frame: Frame, size: Size, end: number): TemplateResult {
  const { history } = frame;
  const origin = history.from - (history.from % SHEET_MS);
  const width = size.width + SHEET_MS / MS_PER_PIXEL;
  const pitch = (size.height - TOP - BOTTOM) / Math.max(history.rows.length - 1, 1);
  const scale: Scale = {
    x: (time) => Math.round((time - origin) / MS_PER_PIXEL),
    y: (node) => TOP + Math.round(history.rows.indexOf(node) * pitch) + 0.5,
  };
  const movedTo = (time: number) => {
    const x = Math.min(GUTTER + scale.x(time) - scale.x(history.from), size.width);
    return `transform: translateX(${x}px)`;
  };
  const marks = history.marks.filter((m) => m.at >= origin && history.rows.includes(m.node));
  const hasSpace = history.to - end > 200 * MS_PER_PIXEL;
  return html`<div class="history-view" aria-hidden="true">
    <svg width=${width} height=${size.height} translate="no" .style=${movedTo(origin)}>
      ${history.rows.map((n) => lifeline(history, n, scale, width))} ${arrows(history, scale)}
      ${marks.map((m) => mark(m, scale))} ${labels(marks, scale)}
    </svg>
    <div class="future" .style=${movedTo(frame.at)}></div>
    <div class="unknown" .style=${movedTo(end)}>${hasSpace ? "History: drag to rewind" : nothing}</div>
    <div class="playhead" .style=${movedTo(frame.at)}></div>
    <svg class="names" width=${GUTTER} height=${size.height} translate="no">
      ${history.rows.map(
        (n) => svg`<text x="12" y=${scale.y(n)} .textContent=${frame.nodes[n]!.name}></text>`,
      )}
    </svg>
  </div>`;
}

/** A solid line while a node is up, and a dotted one while it is down. */
function lifeline(
  history: History,
  node: number,
  { x, y }: Scale,
  width: number,
): SVGTemplateResult {
  let path = `M0 ${y(node)}`;
  let up = true;
  for (const m of history.marks) {
    if (m.node !== node || (m.kind !== "crash" && m.kind !== "restart")) continue;
    if (x(m.at) > 0) path += `${up ? "L" : "M"}${x(m.at)} ${y(node)}`;
    up = m.kind === "restart";
  }
  if (up) path += `H${width}`;
  return svg`<path class="down" d="M0 ${y(node)}H${width}" /><path class="up" d=${path} />`;
}

/** Draws the messages. There can be hundreds, so all messages of one style share a path. */
function arrows(history: History, { x, y }: Scale): SVGTemplateResult[] {
  const paths = new Map<string, string>();
  const add = (style: string, d: string) => paths.set(style, (paths.get(style) ?? "") + d);
  for (const a of history.arrows) {
    if (x(a.ends) < 0) continue;
    const end = `${x(a.ends)} ${y(a.from) + ((y(a.to) - y(a.from)) * a.position) / WHOLE}`;
    add(
      `arrow ${colourOf(a.owner)} ${a.answer ? "answer" : ""}`,
      `M${x(a.sent)} ${y(a.from)}L${end}`,
    );
    if (a.lost) add("loss", `M${end}m-2 -2l4 4m0 -4l-4 4`);
  }
  return [...paths].map(([style, d]) => svg`<path class=${style} d=${d} />`);
}

function mark(m: History["marks"][number], { x, y }: Scale): SVGTemplateResult {
  const shape = {
    crash: "M-4 -4L4 4M4 -4L-4 4",
    restart: "M-3 -5L5 0L-3 5Z",
    lead: "M-6 4L-7 -4L-3 -1L0 -6L3 -1L7 -4L6 4Z",
    chosen: "M-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0",
  }[m.kind];
  return svg`<path class="moment ${m.kind} ${colourOf(m.owner)}" d=${shape}
    transform="translate(${x(m.at)} ${y(m.node)})" />`;
}

/** Labels each chosen value above the rows. A label moves right to avoid the previous one. */
function labels(marks: History["marks"], { x }: Scale): SVGTemplateResult[] {
  let free = -Infinity;
  return marks.flatMap(({ label, at, owner }) => {
    if (!label) return [];
    const half = label.length * 3.2 + 3;
    const centre = Math.max(x(at), free + half);
    free = centre + half;
    return svg`<text class="value ${colourOf(owner)}" x=${centre} y="11"
      .textContent=${label}></text>`;
  });
}
