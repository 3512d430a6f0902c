// Paints the space-time diagram, as a pure function of a Scene (a run's layout and the state of the
// view). Future events are faint, and a message in flight ends at the playhead.

import { Dash, Flag, GapKind, Lane, Mark, NO_ROW } from "../engine/core.gen";
import type { Arrow, MarkItem } from "../engine/layout";
import { faintMessages } from "../model/faint";
import { time } from "../model/narration";
import { drawDraft } from "./draft";
import { drawDelivery, drawHead, drawMark } from "./glyphs";
import { drawLabels, type Label, truncated } from "./labels";
import {
  AXIS,
  across,
  along,
  arrowEnd,
  arrowPath,
  extent,
  type Hit,
  inHeader,
  laneAt,
  type Point,
  point,
  type Scene,
  timeAt,
} from "./scene";
import type { Target } from "./targets";

export const DASHES: Record<Dash, number[]> = {
  [Dash.Solid]: [],
  [Dash.LongDash]: [7, 3],
  [Dash.Dots]: [1.5, 3],
  [Dash.DashDot]: [8, 3, 1.5, 3],
};
const FUTURE_ALPHA = 0.24;
const FADED_ALPHA = 0.13;
/** The clickable radius of a highlighted message, an event symbol and a node name. */
const HIGHLIGHT_RADIUS = 5;
const MARK_RADIUS = 6;
const NAME_RADIUS = 11;
const LABEL = "11px ui-sans-serif, system-ui, sans-serif";
/**
 * If CROWD or more messages are visible, each is drawn as a thin line. Above DENSE messages, only
 * their density is drawn.
 */
const CROWD = 1500;
export const DENSE = 6000;

type Context = CanvasRenderingContext2D;

/** The state of one repaint. Texts are queued and drawn last, so that no line crosses them. */
interface PaintState extends Scene {
  texts: Label[];
  /** The screen positions of the symbols drawn for events that have already happened. */
  marked: Point[];
  targets: Target[];
}

/** Paints the diagram, and returns the painted shapes that respond to the pointer. */
export function paint(c: Context, scene: Scene): Target[] {
  const s: PaintState = { ...scene, texts: [], marked: [], targets: [] };
  const { view: v, inks } = s;
  c.globalAlpha = 1;
  c.fillStyle = inks.paper;
  c.fillRect(0, 0, v.width, v.height);
  c.lineCap = c.lineJoin = "round";
  c.font = LABEL;
  c.textBaseline = "alphabetic";
  c.save();
  clipTime(c, s);
  const visible: number[] = [];
  s.layout.arrowsWithin(...span(s), (i) => void visible.push(i));
  highlightMessage(c, s, visible);
  axis(c, s);
  lifelines(c, s);
  arrows(c, s, visible);
  marks(c, s);
  divergence(c, s);
  playhead(c, s);
  if (s.draft) drawDraft(c, s, s.draft);
  s.targets.push(...drawLabels(c, s, s.texts, s.marked));
  c.restore();
  names(c, s);
  return s.targets;
}

function clipTime(c: Context, { view: v }: PaintState): void {
  c.beginPath();
  if (v.vertical) c.rect(0, v.gutter, v.width, v.height - v.gutter);
  else c.rect(v.gutter, 0, v.width - v.gutter, v.height);
  c.clip();
}

/** Returns the visible range of the time axis, with a margin for shapes that are partly visible. */
function span(s: PaintState): [number, number] {
  const v = s.view;
  return [timeAt(v, v.gutter) - 90, timeAt(v, v.gutter + extent(v)) + 30];
}

function axis(c: Context, s: PaintState): void {
  const { view: v, inks, layout } = s;
  const [from, to] = span(s);
  const now = along(v, s.playhead);
  let last = "";
  let free = -Infinity; // where the previous label ends
  c.lineWidth = 1;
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
      queueText(c, s, { kind: "axis", text, x, y, ink: inks.muted });
      free = end + 6;
    }
    last = text;
  }
  for (const fold of layout.folds) {
    if (fold.x < from || fold.x > to) continue;
    foldMark(c, s, along(v, fold.x), fold.heartbeats);
  }
}

/** Fades the initial events that two compared runs share, and draws a line where they diverge. */
function divergence(c: Context, { view: v, inks, divergesAt }: PaintState): void {
  if (divergesAt === undefined) return;
  const t = Math.round(along(v, divergesAt)) + 0.5;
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

/** Marks skipped time with a break in each lifeline, and counts the heartbeats that it hides. */
function foldMark(c: Context, s: PaintState, t: number, heartbeats: number): void {
  const { view: v, inks } = s;
  if (heartbeats) {
    // A phone has space only for the shorter word.
    const text = `${heartbeats} ${v.vertical ? "beat" : "heartbeat"}${heartbeats === 1 ? "" : "s"}`;
    const [x, y] = v.vertical ? [2, t + 4] : [t - c.measureText(text).width / 2, v.height - 5];
    queueText(c, s, { kind: "axis", text, x, y, ink: inks.muted });
  }
  c.strokeStyle = inks.muted;
  c.globalAlpha = 0.55;
  for (const row of s.nodes.keys()) {
    const a = across(v, row);
    for (const from of [t - 4, t])
      line(c, v.vertical ? [a + 4, from, a - 4, from + 4] : [from, a + 4, from + 4, a - 4]);
  }
  c.globalAlpha = 1;
}

function lifelines(c: Context, s: PaintState): void {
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
  s: PaintState,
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
  c.globalAlpha = FUTURE_ALPHA + 0.12;
  if (x2 > now) visibleLine(c, s, point(s.view, Math.max(x1, now), row), point(s.view, x2, row));
  c.globalAlpha = 1;
}

/** Marks a cut link with a short stroke beside the lifeline, on the side of the other node. */
function cutMark(c: Context, s: PaintState, x: number, row: number, to: number): void {
  const [px, py] = point(s.view, x, row);
  const way = Math.sign(to - row) * 7;
  c.strokeStyle = s.inks.bad;
  c.lineWidth = 1.5;
  c.globalAlpha = x <= s.playhead ? 1 : FUTURE_ALPHA;
  if (s.view.vertical) line(c, [px + way, py - 3, px + way, py + 3]);
  else line(c, [px - 3, py + way, px + 3, py + way]);
}

/** Draws a cut link between adjacent rows as a dotted line that lasts as long as the cut. */
function wall(c: Context, s: PaintState, x1: number, x2: number, row: number): void {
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
  stretch(Math.max(x1, now), x2, FUTURE_ALPHA);
  c.setLineDash([]);
}

function arrows(c: Context, s: PaintState, visible: number[]): void {
  if (visible.length > DENSE) return density(c, s, visible);
  const crowd = visible.length >= CROWD;
  const all = visible.map((i) => s.layout.arrow(i));
  const faint = faintMessages(all, s.position, s.fading);
  for (const a of all) arrow(c, s, a, crowd, faint.has(a.send));
  c.setLineDash([]);
  c.globalAlpha = 1;
}

/** Draws a highlighter stroke under the selected message. */
function highlightMessage(c: Context, s: PaintState, visible: number[]): void {
  if (s.selectedSend < 0 || visible.length > DENSE) return;
  for (const i of visible) {
    const a = s.layout.arrow(i);
    if (a.send !== s.selectedSend) continue;
    const path = arrowPath(s, a);
    c.strokeStyle = s.inks.marker;
    c.lineWidth = 2 * HIGHLIGHT_RADIUS;
    visiblePath(c, s, path);
    s.targets.push({ hit: hitOf(a), path, radius: HIGHLIGHT_RADIUS });
  }
}

const hitOf = ({ send, end }: Arrow): Hit => ({ is: "arrow", send, end });

/** Draws where messages leave each lifeline, when there are too many to draw individually. */
function density(c: Context, s: PaintState, visible: number[]): void {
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

/** Draws one message. If `crowd` is set, it is a thin line without dashes, head or label. */
function arrow(c: Context, s: PaintState, a: Arrow, crowd: boolean, faint: boolean): void {
  const { position, playhead: now, inks } = s;
  const path = arrowPath(s, a);
  s.targets.push({ hit: hitOf(a), path, radius: 0 });
  if (s.focus && !s.focus.has(a.send) && !s.focus.has(a.end)) return fadedArrow(c, s, path);
  const sent = a.send < position;
  const over = a.end >= 0 && a.end < position;
  const lit = isHighlighted(s, a);
  c.globalAlpha = 1;
  if (s.view.zoom >= 0.8 && a.labelX >= 0 && (lit || (sent && !crowd))) label(c, s, a);
  if (faint && !lit) return fadedArrow(c, s, path);
  const hue = s.inks.hues[a.hue] ?? inks.ink;
  c.strokeStyle = c.fillStyle = hue;
  c.lineWidth = lit ? 2.6 : crowd ? 0.7 : 1.4;
  c.setLineDash(crowd ? [] : DASHES[a.dash]);
  if (a.flags & Flag.Self) {
    c.globalAlpha = sent ? 0.9 : FUTURE_ALPHA;
    return visiblePath(c, s, path);
  }
  const [from, to] = path as [Point, Point];
  const travelled = (now - a.x1) / (arrowEnd(s, a) - a.x1 || 1);
  const part = over ? 1 : sent ? Math.max(0.04, Math.min(0.96, travelled)) : 0;
  const tip = between(from, to, part);
  if (part > 0) visibleLine(c, s, from, tip);
  c.globalAlpha = FUTURE_ALPHA;
  if (part < 1) visibleLine(c, s, tip, to);
  c.setLineDash([]);
  if (crowd && !lit) return;
  c.globalAlpha = over ? 1 : FUTURE_ALPHA;
  endGlyph(c, s, a, from, to, hue);
  c.globalAlpha = 1;
  if (sent && !over) drawDelivery(c, a.flags & Flag.Held ? "held" : "flying", ...tip, hue, inks);
}

/**
 * Whether an arrow is highlighted. That is the message under the pointer if there is one, or else
 * the selected message, or else the message of the current event.
 */
function isHighlighted(s: PaintState, a: Arrow): boolean {
  if (s.hover?.is === "arrow") return s.hover.send === a.send && s.hover.end === a.end;
  if (s.selectedSend >= 0) return a.send === s.selectedSend;
  return s.highlighted.has(a.send) || s.highlighted.has(a.end);
}

/** Draws an arrow that is outside the highlighted set of events, or that is faint. */
function fadedArrow(c: Context, s: PaintState, path: Point[]): void {
  c.globalAlpha = FADED_ALPHA;
  c.lineWidth = 1;
  c.strokeStyle = s.inks.muted;
  c.setLineDash([]);
  visiblePath(c, s, path);
}

/** Draws the end of an arrow: a glyph for a lost or corrupted message, otherwise its arrowhead. */
function endGlyph(
  c: Context,
  s: PaintState,
  a: Arrow,
  from: Point,
  to: Point,
  hue: string,
): void {
  const [[x1, y1], [x2, y2]] = [from, to];
  if (a.flags & Flag.Lost) return drawDelivery(c, "lost", x2, y2, hue, s.inks);
  if (a.flags & Flag.Corrupt) return drawDelivery(c, "corrupt", x2, y2, hue, s.inks);
  if (a.end >= 0) drawHead(c, a.head, x2, y2, Math.atan2(y2 - y1, x2 - x1), hue, s.inks);
}

function label(c: Context, s: PaintState, a: Arrow): void {
  const below = (a.flags & Flag.Below) !== 0;
  caption(
    c,
    s,
    a.label,
    point(s.view, a.labelX, a.from),
    below ? 15 : -8,
    hitOf(a),
    isHighlighted(s, a),
  );
}

/** Labels a point on a lifeline. In a horizontal diagram, the label is `rise` pixels below it. */
function caption(
  c: Context,
  s: PaintState,
  text: string,
  [x, y]: Point,
  rise: number,
  hit: Hit,
  lit: boolean,
): void {
  const { view: v } = s;
  const label = { kind: lit ? "current" : "event", text, ink: s.inks.ink, hit } as const;
  if (!v.vertical) {
    // Between close rows, a label on a second line would seem to belong to the other row.
    const away = v.rowHeight > 56 ? Math.sign(rise) : 0;
    return queueText(c, s, { ...label, x, y: y + rise, away });
  }
  // Put the label right of its lifeline, or left of it if it would be cut off.
  const { width } = c.measureText(text);
  const right = x + 8 + width < v.width - 2;
  const start = right ? x + 8 : Math.max(2, x - 8 - width);
  queueText(c, s, { ...label, x: start, y: y + 4, crosses: right });
}

/** Queues a text to be drawn after all lines. */
function queueText(c: Context, s: PaintState, text: Omit<Label, "font" | "alpha">): void {
  // The names of the nodes would cover part of a text that starts under them.
  if ((s.view.vertical ? text.y - 8 : text.x) < s.view.gutter) return;
  s.texts.push({ ...text, font: c.font, alpha: c.globalAlpha });
}

function marks(c: Context, s: PaintState): void {
  const [from, to] = span(s);
  const visible: number[] = [];
  s.layout.marksWithin(from, to, (i) => void visible.push(i));
  if (visible.length > DENSE) return;
  for (const i of visible) {
    const m = s.layout.mark(i);
    if (m.kind !== Mark.Violation || s.showsViolation(m.event)) mark(c, s, m);
  }
  c.globalAlpha = 1;
}

function mark(c: Context, s: PaintState, m: MarkItem): void {
  const { inks } = s;
  const done = m.event < s.position;
  const hue = inks.hues[m.hue] ?? inks.ink;
  const over = s.hover?.is === "event" && s.hover.event === m.event;
  c.globalAlpha = done ? 1 : FUTURE_ALPHA;
  const hit: Hit = { is: "event", event: m.event };
  const unnamed = m.kind === Mark.Violation && !s.namesChecks;
  if (inHeader(m.lane) && !unnamed) return headline(c, s, m, hit);
  if (m.row === NO_ROW) return;
  const [x, y] = point(s.view, m.x, m.row);
  s.targets.push({ hit, path: [[x, y]], radius: MARK_RADIUS });
  if (s.focus && !s.focus.has(m.event)) {
    c.globalAlpha = FADED_ALPHA;
    return drawMark(c, m.kind, x, y, hue, inks);
  }
  const lit = over || (done && s.highlighted.has(m.event));
  if (lit) halo(c, s, x, y);
  drawMark(c, m.kind, x, y, hue, inks);
  if (done) s.marked.push([x, y]);
  if (unnamed || m.labelX < 0 || s.view.zoom < 0.8 || !m.label || !done) return;
  const rise = m.lane === Lane.After ? 16 : -8;
  caption(c, s, m.label, point(s.view, m.labelX, m.row), rise, hit, lit);
}

/** Draws an annotation or a violation above the lifelines, with a line down to its event. */
function headline(c: Context, s: PaintState, m: MarkItem, hit: Hit): void {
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
  s.targets.push({ hit, path: [[x, y]], radius: 0 });
  if (bad) {
    const at = point(v, m.x, m.row === NO_ROW ? 0 : m.row);
    drawMark(c, m.kind, ...at, inks.bad, inks);
    s.targets.push({ hit, path: [at], radius: MARK_RADIUS });
  }
  // The page already shows the current annotation above the diagram, so do not repeat it.
  const repeated = m.event === s.captioned && m.kind === Mark.Note && m.row === NO_ROW;
  if (m.labelX < 0 || !m.label || repeated) return;
  const ink = bad ? inks.bad : inks.ink;
  if (!bad) c.font = `italic ${LABEL}`;
  const start = v.vertical ? 44 : along(v, m.labelX) + 5;
  const space = v.width - start - 8;
  // When time runs downward, hide future annotations, which would cover the columns.
  const shown = v.vertical ? m.event < s.position : start > v.gutter && space > 60;
  const text = truncated(c, m.label, space);
  if (shown)
    queueText(c, s, { kind: "headline", text, x: start, y: y + (v.vertical ? -4 : 4), ink, hit });
  c.font = LABEL;
}

function halo(c: Context, s: PaintState, x: number, y: number): void {
  c.beginPath();
  c.arc(x, y, 11, 0, 7);
  c.fillStyle = s.inks.accent;
  c.globalAlpha = 0.22;
  c.fill();
  c.globalAlpha = 1;
}

function playhead(c: Context, s: PaintState): void {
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

/** Draws the nodes' names, which stay fixed while the diagram scrolls under them. */
function names(c: Context, s: PaintState): void {
  const { view: v, inks } = s;
  c.fillStyle = inks.paper;
  if (v.vertical) c.fillRect(0, 0, v.width, v.gutter);
  else c.fillRect(0, 0, v.gutter, v.height);
  c.font = "600 13px ui-sans-serif, system-ui, sans-serif";
  s.nodes.forEach(({ name, index }, row) => {
    const shown = truncated(c, name, v.vertical ? v.rowHeight - 4 : v.gutter - 18);
    const { width } = c.measureText(shown);
    const a = across(v, row);
    const [x, y] = v.vertical ? [a - width / 2, v.gutter - 13.5] : [v.gutter - 12 - width, a];
    const path = [x + 3, x + width - 3].map((end): Point => [end, y]);
    s.targets.push({ hit: { is: "node", node: index }, path, radius: NAME_RADIUS });
    if (index === s.selectedNode) {
      c.strokeStyle = inks.marker;
      c.lineWidth = 2 * NAME_RADIUS;
      line(c, path.flat());
    }
    c.fillStyle = s.hover?.is === "node" && s.hover.node === index ? inks.accent : inks.ink;
    c.fillText(shown, x, y + 4.5);
  });
  c.strokeStyle = inks.line;
  c.lineWidth = 1;
  if (v.vertical) line(c, [0, v.gutter - 0.5, v.width, v.gutter - 0.5]);
}

/**
 * Draws only the visible part of a straight line, because dashes take as long to draw off the
 * screen as on it.
 */
function visibleLine(
  c: Context,
  { view: v }: PaintState,
  from: Point,
  to: Point,
  before = 0,
): void {
  const time = v.vertical ? 1 : 0;
  const [start, way] = [from[time], to[time] - from[time]];
  const end = v.vertical ? v.height : v.width;
  if (way === 0) return line(c, [...from, ...to]);
  const a = (-20 - start) / way;
  const b = (end + 20 - start) / way;
  const first = Math.max(0, Math.min(a, b));
  const last = Math.min(1, Math.max(a, b));
  if (first >= last) return;
  c.lineDashOffset = before + first * length(from, to);
  line(c, [...between(from, to, first), ...between(from, to, last)]);
  c.lineDashOffset = 0;
}

/** Like visibleLine, for a line of several segments. The dash pattern continues across segments. */
function visiblePath(c: Context, s: PaintState, path: Point[]): void {
  let before = 0;
  for (let i = 1; i < path.length; i++) {
    visibleLine(c, s, path[i - 1]!, path[i]!, before);
    before += length(path[i - 1]!, path[i]!);
  }
}

function length([x1, y1]: Point, [x2, y2]: Point): number {
  return Math.hypot(x2 - x1, y2 - y1);
}

function between([x1, y1]: Point, [x2, y2]: Point, fraction: number): Point {
  return [x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction];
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
