// The geometry of the diagram on screen. Normally time runs to the right and nodes are rows. On a
// phone, time runs downward and nodes are columns. Other code works in (time, row) coordinates,
// which this file converts to screen coordinates.

import { Flag, Lane, LOOP_DEPTH, WHOLE } from "../engine/core.gen";
import type { Arrow } from "../engine/layout";
import type { Fading } from "../model/faint";
import type { Draft } from "./draft";
import type { Drawing } from "./visible";

/** The colors of a theme, read from the page's style sheet. */
export interface Inks {
  paper: string;
  ink: string;
  muted: string;
  line: string;
  accent: string;
  bad: string;
  good: string;
  /** The color that is drawn under the selected message or node to highlight it. */
  marker: string;
  hues: string[];
}

export interface Scene {
  layout: Drawing;
  /** The visible nodes, row by row. */
  nodes: { name: string; index: number }[];
  /** The number of events that have happened. */
  position: number;
  /** The playhead's position, in pixels along the time axis. */
  playhead: number;
  hover: Hit | undefined;
  /** The events to highlight: the current event, and two that together violate a property. */
  highlighted: ReadonlySet<number>;
  /** The event whose sentence the page shows above the diagram, or -1. */
  captioned: number;
  /** Whether the violation at an event is drawn. */
  showsViolation(event: number): boolean;
  /** Whether a violation is labeled with the name of its property, or only marked. */
  namesChecks: boolean;
  fading: Fading | undefined;
  /** The event that sent the selected message, or -1. */
  selectedSend: number;
  /** The selected node, or -1. */
  selectedNode: number;
  /** Where on the time axis this run diverges from the compared run, if it does. */
  divergesAt: number | undefined;
  /** If defined, the events to emphasize. All other events are drawn faintly. */
  focus: ReadonlySet<number> | undefined;
  /** The partition or delay that the user is currently dragging. */
  draft: Draft | undefined;
  view: Viewport;
  inks: Inks;
}

export type Point = [x: number, y: number];

/** The part of the diagram that is under the pointer. */
export type Hit =
  | { is: "event"; event: number }
  | { is: "arrow"; send: number; end: number }
  | { is: "node"; node: number }
  | { is: "axis"; x: number };

export interface Viewport {
  width: number;
  height: number;
  /** The space for the nodes' names, before the start of the time axis. */
  gutter: number;
  /** The space for the time axis, annotations and violations, before the first lifeline. */
  margin: number;
  rowHeight: number;
  zoom: number;
  /** How many pixels the diagram is scrolled along the time axis. */
  pan: number;
  vertical: boolean;
}

/** AXIS is the height of the time axis. LANE is the height of each line of annotations below it. */
export const AXIS = 24;
export const LANE = 17;
const BEGIN = 14;

export function along(v: Viewport, x: number): number {
  return v.gutter + BEGIN + x * v.zoom - v.pan;
}
export function across(v: Viewport, row: number): number {
  return v.margin + row * v.rowHeight;
}

/** Converts a screen coordinate to a layout coordinate. It is the inverse of `along`. */
export function timeAt(v: Viewport, place: number): number {
  return (place - v.gutter - BEGIN + v.pan) / v.zoom;
}

/** Converts a layout coordinate and a row to a point on screen. */
export function point(v: Viewport, x: number, row: number): Point {
  const t = along(v, x);
  const a = across(v, row);
  return v.vertical ? [a, t] : [t, a];
}

/** Returns the visible length of the time axis, in pixels. */
export function extent(v: Viewport): number {
  return (v.vertical ? v.height : v.width) - v.gutter;
}

/**
 * Returns the scroll offset that keeps the playhead visible. It does not depend on earlier
 * scrolling.
 */
export function follow(v: Viewport, width: number, playhead: number): number {
  const space = extent(v) - BEGIN - 30;
  const whole = width * v.zoom;
  if (whole <= space) return 0;
  return Math.max(0, Math.min(playhead * v.zoom - space * 0.6, whole - space));
}

/**
 * Whether a label is drawn above all lifelines rather than beside its own. `lane` is the line of
 * text to which the layout has assigned the label.
 */
export function inHeader(lane: Lane): boolean {
  return lane >= Lane.FirstHeader && lane !== Lane.NoLane;
}

/**
 * Returns the screen position of an annotation above the lifelines, at `x` on the time axis.
 * Annotations are stacked in lines, and `lane` selects the line. The first is nearest to the nodes.
 */
export function laneAt(v: Viewport, x: number, lane: number): Point {
  const t = along(v, x);
  if (v.vertical) return [44, t];
  return [t, v.margin - 34 - Math.max(0, lane - Lane.FirstHeader) * LANE];
}

/** The arrow of a message that never arrives ends this many rows short of its receiver. */
const SHORT_OF_RECEIVER = 0.3;
const LOOP_SEGMENTS = 12;

/**
 * Returns where an arrow ends on the time axis. The arrow of an undelivered message grows with the
 * playhead, unless it is a stub.
 */
export function arrowEnd(s: Scene, a: Arrow): number {
  return a.end < 0 && !a.isStub ? Math.max(a.x2, Math.min(s.playhead, s.layout.width)) : a.x2;
}

/** The line of a message on screen: two points, or a loop if a node sends it to itself. */
export function arrowPath(s: Scene, a: Arrow): Point[] {
  const { view: v } = s;
  if (a.flags & Flag.Self) return loopPath(s, a);
  const rows = a.to - a.from;
  // An arrow that stopped halfway could end on a third node's lifeline and seem addressed to it.
  const row =
    a.end < 0 && !a.isStub
      ? a.to - Math.sign(rows) * SHORT_OF_RECEIVER
      : a.from + (rows * a.reach) / WHOLE;
  return [point(v, a.x1, a.from), point(v, arrowEnd(s, a), row)];
}

/**
 * Returns the path of a message that a node sends to itself. It is a small curve on the side of the
 * lifeline opposite the label.
 */
function loopPath({ view: v, nodes }: Scene, a: Arrow): Point[] {
  const atEdge = v.vertical && a.from === nodes.length - 1;
  const depth = (a.flags & Flag.Below || atEdge ? -LOOP_DEPTH : LOOP_DEPTH) / v.rowHeight;
  return Array.from({ length: LOOP_SEGMENTS + 1 }, (_, i) => {
    // The same cubic Bézier curve as in the exported SVG.
    const t = i / LOOP_SEGMENTS;
    return point(v, a.x1 + (a.x2 - a.x1) * t * t * (3 - 2 * t), a.from + 3 * t * (1 - t) * depth);
  });
}
