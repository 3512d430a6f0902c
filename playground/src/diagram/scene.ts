// The geometry of the diagram on screen. Time runs right and nodes are rows, or, on a phone, time
// runs down and nodes are columns: everything is drawn in (time, across) and turned here.

import { Flag, Lane, LOOP_DEPTH, WHOLE } from "../engine/core.gen";
import type { Arrow } from "../engine/layout";
import type { Draft } from "./draft";
import type { Drawing } from "./visible";

/** The inks of a theme, read from the page's own colours. */
export interface Inks {
  paper: string;
  ink: string;
  muted: string;
  line: string;
  accent: string;
  bad: string;
  good: string;
  /** The highlighter under the selected message or node. */
  marker: string;
  hues: string[];
}

export interface Scene {
  layout: Drawing;
  /** The visible nodes, row by row. */
  nodes: { name: string; index: number }[];
  /** Events that have happened. */
  position: number;
  /** Where the playhead stands, in pixels along time. */
  playhead: number;
  hover: Hit | undefined;
  /** The event shown, and a pair of events that breaks a property. */
  lit: ReadonlySet<number>;
  /** The event whose sentence the page shows above the diagram, or -1. */
  captioned: number;
  /** The properties of which a violation is drawn; undefined: all. */
  judged: string[] | undefined;
  /** The event that sent the selected message, or -1. */
  selectedSend: number;
  /** The selected node, or -1. */
  selectedNode: number;
  /** Where along time this run parts from another one; undefined: it does not. */
  parts: number | undefined;
  /** The events that are looked at: all others are faint. Undefined: all are. */
  focus: ReadonlySet<number> | undefined;
  /** What is being drawn by hand. */
  draft: Draft | undefined;
  view: Viewport;
  inks: Inks;
}

export type Point = [x: number, y: number];

/** What lies under a pointer. */
export type Hit =
  | { is: "event"; event: number }
  | { is: "arrow"; send: number; end: number }
  | { is: "node"; node: number }
  | { is: "axis"; x: number };

export interface Viewport {
  width: number;
  height: number;
  /** Room for the nodes' names, before time begins. */
  gutter: number;
  /** Room for axis, notes and violations, before the first lifeline. */
  margin: number;
  rowHeight: number;
  zoom: number;
  /** Pixels along time that are scrolled away. */
  pan: number;
  vertical: boolean;
}

/** Room between the axis and the first lifeline, without lanes. */
export const AXIS = 24;
export const LANE = 17;
const BEGIN = 14;

export function along(v: Viewport, x: number): number {
  return v.gutter + BEGIN + x * v.zoom - v.pan;
}
export function across(v: Viewport, row: number): number {
  return v.margin + row * v.rowHeight;
}

/** Time's pixel at a place on screen: the inverse of `along`. */
export function timeAt(v: Viewport, place: number): number {
  return (place - v.gutter - BEGIN + v.pan) / v.zoom;
}

/** A point of the diagram on screen. */
export function point(v: Viewport, x: number, row: number): Point {
  const t = along(v, x);
  const a = across(v, row);
  return v.vertical ? [a, t] : [t, a];
}

/** How long time is on screen. */
export function extent(v: Viewport): number {
  return (v.vertical ? v.height : v.width) - v.gutter;
}

/** The pan that keeps the playhead in sight: a function of the playhead alone. */
export function follow(v: Viewport, width: number, playhead: number): number {
  const room = extent(v) - BEGIN - 30;
  const whole = width * v.zoom;
  if (whole <= room) return 0;
  return Math.max(0, Math.min(playhead * v.zoom - room * 0.6, whole - room));
}

/** Whether a text stands over all lifelines, and not beside its own. */
export function inHeader(lane: Lane): boolean {
  return lane >= Lane.FirstHeader && lane !== Lane.NoLane;
}

/** Where a header lane (notes, violations) is at x. The first is next to the nodes. */
export function laneAt(v: Viewport, x: number, lane: number): Point {
  const t = along(v, x);
  if (v.vertical) return [44, t];
  return [t, v.margin - 34 - Math.max(0, lane - Lane.FirstHeader) * LANE];
}

/** How many rows short of its receiver a message ends that never arrives. */
const SHORT_OF_RECEIVER = 0.3;
const LOOP_SEGMENTS = 12;

/** Where along time an arrow ends. One that never arrives keeps up with the playhead. */
export function arrowEnd(s: Scene, a: Arrow): number {
  return a.end < 0 ? Math.max(a.x2, Math.min(s.playhead, s.layout.width)) : a.x2;
}

/** The line of a message on screen: two points, or a loop if a node sends it to itself. */
export function arrowPath(s: Scene, a: Arrow): Point[] {
  const { view: v } = s;
  if (a.flags & Flag.Self) return loopPath(s, a);
  const rows = a.to - a.from;
  // Stopping halfway could end on the lifeline of a third node, and seem to be meant for it.
  const row =
    a.end < 0 ? a.to - Math.sign(rows) * SHORT_OF_RECEIVER : a.from + (rows * a.reach) / WHOLE;
  return [point(v, a.x1, a.from), point(v, arrowEnd(s, a), row)];
}

/** A small curve on the side of the lifeline that the label leaves free. */
function loopPath({ view: v, nodes }: Scene, a: Arrow): Point[] {
  const atEdge = v.vertical && a.from === nodes.length - 1;
  const depth = (a.flags & Flag.Below || atEdge ? -LOOP_DEPTH : LOOP_DEPTH) / v.rowHeight;
  return Array.from({ length: LOOP_SEGMENTS + 1 }, (_, i) => {
    // The same cubic Bézier curve as in the exported SVG.
    const t = i / LOOP_SEGMENTS;
    return point(v, a.x1 + (a.x2 - a.x1) * t * t * (3 - 2 * t), a.from + 3 * t * (1 - t) * depth);
  });
}
