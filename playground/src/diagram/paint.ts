// The space-time diagram, painted: a pure function of the scene. Future events are faint; a message
// on its way ends at the playhead.

import { Dash, Flag, GapKind, Lane, LOOP_DEPTH, Mark, NO_ROW, WHOLE } from "../engine/core.gen";
import type { Arrow, MarkItem } from "../engine/layout";
import { time } from "../model/narration";
import { drawDraft } from "./draft";
import { drawFate, drawHead, drawMark } from "./glyphs";
import {
  AXIS,
  across,
  along,
  extent,
  inHeader,
  laneAt,
  point,
  type Scene,
  timeAt,
} from "./scene";

export const DASHES: Record<Dash, number[]> = {
  [Dash.Solid]: [],
  [Dash.LongDash]: [7, 3],
  [Dash.Dots]: [1.5, 3],
  [Dash.DashDot]: [8, 3, 1.5, 3],
};
const GHOST = 0.24;
const FADED = 0.13;
/** A line longer than this many pixels, in dashes, takes seconds to draw. */
const LONG = 8000;
const LABEL = "11px ui-sans-serif, system-ui, sans-serif";
/** From CROWD visible messages on, each is a thin line; from DENSE on only their density shows. */
const CROWD = 1500;
const DENSE = 6000;

type Context = CanvasRenderingContext2D;

/** A scene that is being painted: its texts are written last, when no line can cross them. */
interface Sheet extends Scene {
  texts: Text[];
  /** Where the marks of what has happened are. */
  marked: [number, number][];
}

/** A text, and where it stands: over all lifelines, right of its own, or anywhere else. */
interface Text {
  text: string;
  x: number;
  y: number;
  ink: string;
  font: string;
  alpha: number;
  place: Place;
}
type Place = "over" | "right" | "";

export function paint(c: Context, scene: Scene): void {
  const s: Sheet = { ...scene, texts: [], marked: [] };
  const { view: v, inks } = s;
  c.globalAlpha = 1;
  c.fillStyle = inks.paper;
  c.fillRect(0, 0, v.width, v.height);
  c.lineCap = c.lineJoin = "round";
  c.font = LABEL;
  c.textBaseline = "alphabetic";
  c.save();
  clipTime(c, s);
  axis(c, s);
  lifelines(c, s);
  arrows(c, s);
  marks(c, s);
  parting(c, s);
  playhead(c, s);
  if (s.draft) drawDraft(c, s, s.draft);
  drawTexts(c, s);
  c.restore();
  names(c, s);
}

function clipTime(c: Context, { view: v }: Sheet): void {
  c.beginPath();
  if (v.vertical) c.rect(0, v.gutter, v.width, v.height - v.gutter);
  else c.rect(v.gutter, 0, v.width - v.gutter, v.height);
  c.clip();
}

/** The stretch of time on screen, with room for what reaches in from outside. */
function span(s: Sheet): [number, number] {
  const v = s.view;
  return [timeAt(v, v.gutter) - 90, timeAt(v, v.gutter + extent(v)) + 30];
}

/** The room of a time beside the first lifeline, where time runs down. */
const TIME_WIDTH = 49;

function axis(c: Context, s: Sheet): void {
  const { view: v, inks, layout } = s;
  const [from, to] = span(s);
  const now = along(v, s.playhead);
  let last = "";
  let free = -Infinity; // behind the text before
  c.lineWidth = 1;
  c.fillStyle = inks.muted;
  for (const tick of layout.ticks) {
    if (tick.x < from || tick.x > to) continue;
    const t = Math.round(along(v, tick.x)) + 0.5;
    const text = time(tick.us);
    c.strokeStyle = inks.line;
    line(c, v.vertical ? [30, t, v.width, t] : [t, AXIS - 4, t, v.height]);
    const [start, end] = v.vertical ? [t - 14, t] : [t + 4, t + 4 + c.measureText(text).width];
    const cut = !v.vertical && (start < v.gutter || end > v.width);
    const covered = cut || start < free || (now > start - 6 && now < end + 6);
    const [x, y] = v.vertical ? [2, t - 4] : [t + 4, AXIS - 8];
    if (text !== last && !covered) {
      c.fillText(text, x, y, v.vertical ? TIME_WIDTH : undefined);
      free = end + 6;
    }
    last = text;
  }
  for (const fold of layout.folds) {
    if (fold.x < from || fold.x > to) continue;
    foldMark(c, s, along(v, fold.x), fold.beats);
  }
}

/** What two runs have in common is pale; a line stands where they part. */
function parting(c: Context, { view: v, inks, parts }: Sheet): void {
  if (parts === undefined) return;
  const t = Math.round(along(v, parts)) + 0.5;
  c.globalAlpha = 0.55;
  c.fillStyle = inks.paper;
  if (v.vertical) c.fillRect(0, v.gutter, v.width, Math.max(0, t - v.gutter));
  else c.fillRect(v.gutter, AXIS, Math.max(0, t - v.gutter), v.height);
  c.globalAlpha = 1;
  c.strokeStyle = inks.accent;
  c.lineWidth = 1.5;
  c.setLineDash([6, 4]);
  line(c, v.vertical ? [30, t, v.width, t] : [t, AXIS - 4, t, v.height]);
  c.setLineDash([]);
}

/** Where time was folded away: two waves across all lifelines, and how many heartbeats it took. */
function foldMark(c: Context, { view: v, inks }: Sheet, t: number, beats: number): void {
  const end = (v.vertical ? v.width : v.height) - (beats && !v.vertical ? 14 : 0);
  if (beats) {
    c.fillStyle = inks.muted;
    c.textAlign = v.vertical ? "left" : "center";
    const text = beats === 1 ? "1 beat" : `${beats} beats`;
    c.fillText(text, v.vertical ? 2 : t, v.vertical ? t - 7 : v.height - 8);
    c.textAlign = "left";
  }
  c.strokeStyle = inks.muted;
  c.globalAlpha = 0.55;
  for (const shift of [-2, 2]) {
    c.beginPath();
    for (let a = v.margin - 14; a <= end - 8; a += 4) {
      const wave = t + shift + 1.6 * ((a / 4) % 2 < 1 ? 1 : -1);
      if (v.vertical) c.lineTo(a, wave);
      else c.lineTo(wave, a);
    }
    c.stroke();
  }
  c.globalAlpha = 1;
}

function lifelines(c: Context, s: Sheet): void {
  const { layout } = s;
  const start = -8;
  const end = layout.width + 24;
  s.nodes.forEach((_, row) => {
    let x = start;
    for (const gap of layout.gaps) {
      if (gap.row !== row || gap.kind === GapKind.Cut) continue;
      lifeline(c, s, row, x, gap.x1, []);
      const dash = gap.kind === GapKind.Paused ? [5, 4] : [1, 6];
      lifeline(c, s, row, gap.x1, Math.min(gap.x2, end), dash);
      x = gap.x2;
    }
    if (x < end) lifeline(c, s, row, x, end, []);
  });
  c.setLineDash([]);
  for (const gap of layout.gaps)
    if (gap.kind === GapKind.Cut) {
      cutMark(c, s, gap.x1, gap.row, gap.to);
      if (gap.to === gap.row + 1) wall(c, s, gap.x1, Math.min(gap.x2, end), gap.row);
    }
  c.globalAlpha = 1;
}

function lifeline(
  c: Context,
  s: Sheet,
  row: number,
  x1: number,
  x2: number,
  dash: number[],
): void {
  const { inks, playhead: now } = s;
  c.setLineDash(dash);
  c.lineWidth = 1.25;
  c.strokeStyle = inks.muted;
  c.globalAlpha = 0.75;
  if (x1 < now) visibleLine(c, s, point(s.view, x1, row), point(s.view, Math.min(x2, now), row));
  c.globalAlpha = GHOST + 0.12;
  if (x2 > now) visibleLine(c, s, point(s.view, Math.max(x1, now), row), point(s.view, x2, row));
  c.globalAlpha = 1;
}

/** A link that was cut: two short strokes on the lifeline, pointing to the other end. */
function cutMark(c: Context, s: Sheet, x: number, row: number, to: number): void {
  const [px, py] = point(s.view, x, row);
  const way = Math.sign(to - row) * 7;
  c.strokeStyle = s.inks.bad;
  c.lineWidth = 1.5;
  c.globalAlpha = x <= s.playhead ? 1 : GHOST;
  if (s.view.vertical) line(c, [px + way, py - 3, px + way, py + 3]);
  else line(c, [px - 3, py + way, px + 3, py + way]);
}

/** Between neighbours in the picture a cut link is a wall, for as long as it is cut. */
function wall(c: Context, s: Sheet, x1: number, x2: number, row: number): void {
  const { inks, playhead: now } = s;
  c.strokeStyle = inks.bad;
  c.lineWidth = 2;
  c.setLineDash([2, 6]);
  const stretch = (from: number, to: number, alpha: number): void => {
    c.globalAlpha = alpha;
    if (from < to)
      visibleLine(c, s, point(s.view, from, row + 0.5), point(s.view, to, row + 0.5));
  };
  stretch(x1, Math.min(x2, now), 0.8);
  stretch(Math.max(x1, now), x2, GHOST);
  c.setLineDash([]);
}

function arrows(c: Context, s: Sheet): void {
  const [from, to] = span(s);
  const visible: number[] = [];
  s.layout.arrowsWithin(from, to, (i) => void visible.push(i));
  if (visible.length > DENSE) return density(c, s, visible);
  const crowd = visible.length >= CROWD;
  for (const i of visible) arrow(c, s, s.layout.arrow(i), crowd);
  c.setLineDash([]);
  c.globalAlpha = 1;
}

/** Too many to tell apart: for each lifeline, how many messages leave it where. */
function density(c: Context, s: Sheet, visible: number[]): void {
  const { view: v, layout } = s;
  c.globalAlpha = 0.05;
  c.fillStyle = s.inks.accent;
  for (const i of visible) {
    const a = layout.arrow(i);
    const [x, y] = point(v, a.x1, a.from);
    c.fillRect(x - 1, y - 8, 2, 16);
  }
  c.globalAlpha = 1;
}

/** One message; in a crowd it is a thin line without dashes, head or label. */
function arrow(c: Context, s: Sheet, a: Arrow, crowd: boolean): void {
  const { position, playhead: now, inks } = s;
  if (s.focus && !s.focus.has(a.send) && !s.focus.has(a.end)) return fadedArrow(c, s, a);
  const sent = a.send < position;
  const over = a.end >= 0 && a.end < position;
  const lit =
    s.hover?.is === "arrow"
      ? s.hover.send === a.send && s.hover.end === a.end
      : s.lit.has(a.send) || (a.end >= 0 && s.lit.has(a.end));
  c.globalAlpha = 1;
  if (s.view.zoom >= 0.8 && a.labelX >= 0 && (lit || (sent && !crowd))) label(c, s, a);
  const hue = s.inks.hues[a.hue] ?? inks.ink;
  const end = a.end < 0 ? Math.max(a.x2, Math.min(now, s.layout.width)) : a.x2;
  const way = a.end < 0 ? 0.5 : a.reach / WHOLE;
  const at = (f: number): [number, number] =>
    point(s.view, a.x1 + (end - a.x1) * f, a.from + (a.to - a.from) * way * f);
  c.strokeStyle = c.fillStyle = hue;
  c.lineWidth = lit ? 2.6 : crowd ? 0.7 : 1.4;
  c.setLineDash(crowd ? [] : DASHES[a.dash]);
  if (a.flags & Flag.Self) return loop(c, s, a, sent);
  const part = over
    ? 1
    : sent
      ? Math.max(0.04, Math.min(0.96, (now - a.x1) / (end - a.x1 || 1)))
      : 0;
  c.globalAlpha = 1;
  if (part > 0) visibleLine(c, s, at(0), at(part));
  c.globalAlpha = GHOST;
  if (part < 1) visibleLine(c, s, at(part), at(1));
  c.setLineDash([]);
  if (crowd && !lit) return;
  c.globalAlpha = over ? 1 : GHOST;
  arrowEnd(c, s, a, at(0), at(1), hue);
  c.globalAlpha = 1;
  if (sent && !over) drawFate(c, a.flags & Flag.Held ? "held" : "flying", ...at(part), hue, inks);
}

/** An arrow that has nothing to do with what is looked at. */
function fadedArrow(c: Context, s: Sheet, a: Arrow): void {
  c.globalAlpha = FADED;
  c.lineWidth = 1;
  c.strokeStyle = s.inks.muted;
  c.setLineDash([]);
  const to = a.from + ((a.to - a.from) * a.reach) / WHOLE;
  visibleLine(c, s, point(s.view, a.x1, a.from), point(s.view, a.x2, to));
}

/** How it ends: lost, damaged, or with the head that tells its kind. */
function arrowEnd(
  c: Context,
  s: Sheet,
  a: Arrow,
  from: number[],
  to: number[],
  hue: string,
): void {
  const [x1, y1] = from as [number, number];
  const [x2, y2] = to as [number, number];
  if (a.flags & Flag.Lost) return drawFate(c, "lost", x2, y2, hue, s.inks);
  if (a.flags & Flag.Corrupt) return drawFate(c, "corrupt", x2, y2, hue, s.inks);
  if (a.end >= 0) drawHead(c, a.head, x2, y2, Math.atan2(y2 - y1, x2 - x1), hue, s.inks);
}

/** A message to oneself: a small loop, on the side of the lifeline where its label is not. */
function loop(c: Context, s: Sheet, a: Arrow, sent: boolean): void {
  const [x, y] = point(s.view, a.x1, a.from);
  const [x2, y2] = point(s.view, a.x2, a.from);
  c.globalAlpha = sent ? 0.9 : GHOST;
  if (Math.hypot(x2 - x, y2 - y) > LONG) c.setLineDash([]);
  c.beginPath();
  c.moveTo(x, y);
  const edge = s.view.vertical && a.from === s.nodes.length - 1;
  const bulge = a.flags & Flag.Below || edge ? -LOOP_DEPTH : LOOP_DEPTH;
  if (s.view.vertical) c.bezierCurveTo(x + bulge, y, x2 + bulge, y2, x2, y2);
  else c.bezierCurveTo(x, y + bulge, x2, y2 + bulge, x2, y2);
  c.stroke();
  c.globalAlpha = 1;
}

function label(c: Context, s: Sheet, a: Arrow): void {
  const below = (a.flags & Flag.Below) !== 0;
  const [x, y] = point(s.view, a.labelX, a.from);
  if (s.view.vertical) textBeside(c, s, a.label, x, y + 4);
  else if (x >= s.view.gutter) queueText(c, s, a.label, x, y + (below ? 15 : -8), s.inks.ink);
}

/** Keeps a text for the end, when no line can cross it any more. */
function queueText(
  c: Context,
  s: Sheet,
  text: string,
  x: number,
  y: number,
  ink: string,
  place: Place = "",
): void {
  s.texts.push({ text, x, y, ink, font: c.font, alpha: c.globalAlpha, place });
}

/** A label where columns are narrow: right of its lifeline at x, or left where it would be cut. */
function textBeside(c: Context, s: Sheet, text: string, x: number, y: number): void {
  const width = c.measureText(text).width;
  const right = x + 8 + width < s.view.width - 2;
  queueText(
    c,
    s,
    text,
    right ? x + 8 : Math.max(2, x - 8 - width),
    y,
    s.inks.ink,
    right ? "right" : "",
  );
}

/** As much of a label right of its lifeline as covers no mark of a neighbour. */
function fitBetweenMarks(c: Context, s: Sheet, { text, x, y }: Text): string {
  const end = x + c.measureText(text).width;
  const covered = s.marked.filter(([a, b]) => Math.abs(y - 4 - b) < 11 && a > x && a - 7 < end);
  return truncated(c, text, Math.min(...covered.map(([a]) => a - 10 - x), end - x));
}

/**
 * Writes the texts, legible over lines: an edge of paper, then ink. Where columns are narrow, one
 * that would cover another is left out.
 */
function drawTexts(c: Context, s: Sheet): void {
  const written: [number, number, number][] = [];
  c.setLineDash([]);
  c.strokeStyle = s.inks.paper;
  c.lineWidth = 3.5;
  const over = s.texts.filter((t) => t.place === "over");
  for (const t of [...over, ...s.texts.filter((t) => t.place !== "over")]) {
    c.font = t.font;
    if (s.view.vertical) {
      if (t.place === "right") t.text = fitBetweenMarks(c, s, t);
      const { x, y } = t;
      const width = c.measureText(t.text).width;
      if (written.some(([a, b, w]) => Math.abs(y - b) < 11 && x < a + w && a < x + width))
        continue;
      written.push([x, y, width]);
    }
    c.globalAlpha = t.alpha;
    c.strokeText(t.text, t.x, t.y);
    c.fillStyle = t.ink;
    c.fillText(t.text, t.x, t.y);
  }
  c.globalAlpha = 1;
}

function marks(c: Context, s: Sheet): void {
  const [from, to] = span(s);
  const visible: number[] = [];
  s.layout.marksWithin(from, to, (i) => void visible.push(i));
  if (visible.length > DENSE) return;
  for (const i of visible) {
    const m = s.layout.mark(i);
    if (m.kind !== Mark.Violation || !s.judged || s.judged.some((name) => m.label.endsWith(name)))
      mark(c, s, m);
  }
  c.globalAlpha = 1;
}

function mark(c: Context, s: Sheet, m: MarkItem): void {
  const { inks } = s;
  const done = m.event < s.position;
  const hue = inks.hues[m.hue] ?? inks.ink;
  const over = s.hover?.is === "event" && s.hover.event === m.event;
  c.globalAlpha = done ? 1 : GHOST;
  if (inHeader(m.lane)) return headline(c, s, m);
  if (m.row === NO_ROW) return;
  const [x, y] = point(s.view, m.x, m.row);
  if (s.focus && !s.focus.has(m.event)) {
    c.globalAlpha = FADED;
    return drawMark(c, m.kind, x, y, hue, inks);
  }
  if (over || (done && s.lit.has(m.event))) halo(c, s, x, y);
  drawMark(c, m.kind, x, y, hue, inks);
  if (done) s.marked.push([x, y]);
  if (m.labelX < 0 || s.view.zoom < 0.8 || !m.label || !done) return;
  const [lx, ly] = point(s.view, m.labelX, m.row);
  if (s.view.vertical) textBeside(c, s, m.label, lx, ly + 4);
  else if (lx >= s.view.gutter)
    queueText(c, s, m.label, lx, ly + (m.lane === Lane.After ? 16 : -8), inks.ink);
}

/** A text about the whole run, over the lifelines, with a thin line that leads down from it. */
function headline(c: Context, s: Sheet, m: MarkItem): void {
  const { view: v, inks } = s;
  const bad = m.kind === Mark.Violation || m.kind === Mark.Alarm;
  const [x, y] = laneAt(v, m.x, m.lane);
  c.strokeStyle = bad ? inks.bad : inks.muted;
  c.setLineDash(bad ? [] : [2, 2]);
  c.lineWidth = bad ? 1.25 : 0.75;
  const end = m.row === NO_ROW || bad ? s.nodes.length - 1 : m.row;
  const [ex, ey] = point(v, m.x, end);
  line(c, v.vertical ? [0, y, ex, ey] : [x, y - 4, ex, ey]);
  c.setLineDash([]);
  if (bad) drawMark(c, m.kind, ...point(v, m.x, m.row === NO_ROW ? 0 : m.row), inks.bad, inks);
  if (m.labelX < 0 || !m.label) return;
  const ink = bad ? inks.bad : inks.ink;
  if (!bad) c.font = `italic ${LABEL}`;
  const start = v.vertical ? 44 : along(v, m.labelX) + 5;
  const room = v.width - start - 8;
  // Across narrow columns what is still to come would cover what is there.
  const shown = v.vertical ? m.event < s.position : start > v.gutter && room > 60;
  if (shown)
    queueText(c, s, truncated(c, m.label, room), start, v.vertical ? y - 4 : y + 4, ink, "over");
  c.font = LABEL;
}

/** As much of a text as there is room for. */
function truncated(c: Context, text: string, room: number): string {
  if (c.measureText(text).width <= room) return text;
  let end = text.length - 1;
  while (end > 0 && c.measureText(`${text.slice(0, end)}…`).width > room) end--;
  return `${text.slice(0, end)}…`;
}

function halo(c: Context, s: Sheet, x: number, y: number): void {
  c.beginPath();
  c.arc(x, y, 11, 0, 7);
  c.fillStyle = s.inks.accent;
  c.globalAlpha = 0.22;
  c.fill();
  c.globalAlpha = 1;
}

function playhead(c: Context, s: Sheet): void {
  const { view: v, inks } = s;
  const t = Math.round(along(v, s.playhead)) + 0.5;
  c.strokeStyle = c.fillStyle = inks.accent;
  c.globalAlpha = 0.85;
  c.lineWidth = 1.25;
  c.setLineDash([]);
  line(c, v.vertical ? [0, t, v.width, t] : [t, AXIS - 6, t, v.height]);
  c.globalAlpha = 1;
  c.beginPath();
  if (v.vertical) polygon(c, [0, t - 5, 9, t, 0, t + 5]);
  else polygon(c, [t - 5.5, AXIS - 12, t + 5.5, AXIS - 12, t, AXIS - 3]);
  c.fill();
}

/** The nodes' names stand still while time scrolls under them. */
function names(c: Context, s: Sheet): void {
  const { view: v, inks } = s;
  c.fillStyle = inks.paper;
  if (v.vertical) c.fillRect(0, 0, v.width, v.gutter);
  else c.fillRect(0, 0, v.gutter, v.height);
  c.font = "600 13px ui-sans-serif, system-ui, sans-serif";
  s.nodes.forEach((name, row) => {
    const lit = s.hover?.is === "node" && s.hover.node === row;
    c.fillStyle = lit ? inks.accent : inks.ink;
    const a = across(v, row);
    c.textAlign = v.vertical ? "center" : "right";
    const shown = truncated(c, name, v.vertical ? v.rowHeight - 4 : v.gutter - 18);
    if (v.vertical) c.fillText(shown, a, v.gutter - 9);
    else c.fillText(shown, v.gutter - 12, a + 4.5);
  });
  c.textAlign = "left";
  c.strokeStyle = inks.line;
  c.lineWidth = 1;
  if (v.vertical) line(c, [0, v.gutter - 0.5, v.width, v.gutter - 0.5]);
}

/** The visible part of a straight line: dashes off the screen would cost as much time. */
function visibleLine(c: Context, { view: v }: Sheet, from: number[], to: number[]): void {
  const [x1, y1, x2, y2] = [from[0]!, from[1]!, to[0]!, to[1]!];
  const [start, way] = v.vertical ? [y1, y2 - y1] : [x1, x2 - x1];
  const end = v.vertical ? v.height : v.width;
  if (way === 0) return line(c, [x1, y1, x2, y2]);
  const a = (-20 - start) / way;
  const b = (end + 20 - start) / way;
  const first = Math.max(0, Math.min(a, b));
  const last = Math.min(1, Math.max(a, b));
  if (first >= last) return;
  const at = (f: number) => [x1 + (x2 - x1) * f, y1 + (y2 - y1) * f];
  c.lineDashOffset = first * Math.hypot(x2 - x1, y2 - y1);
  line(c, [...at(first), ...at(last)]);
  c.lineDashOffset = 0;
}

function line(c: Context, p: number[]): void {
  c.beginPath();
  c.moveTo(p[0]!, p[1]!);
  c.lineTo(p[2]!, p[3]!);
  c.stroke();
}

function polygon(c: Context, p: number[]): void {
  c.moveTo(p[0]!, p[1]!);
  for (let i = 2; i < p.length; i += 2) c.lineTo(p[i]!, p[i + 1]!);
  c.closePath();
}
