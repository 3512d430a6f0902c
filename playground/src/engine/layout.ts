// The layout of the diagram, as computed by the core. Positions are pixels along the time axis, and
// rows are node indexes.

import type { LayoutArrays, LayoutOptions } from "./abi";
import { castColours } from "./cast-colours";
import {
  Arrows,
  type Dash,
  Flag,
  Folds,
  type GapKind,
  Gaps,
  type Head,
  type Lane,
  LayoutArray,
  LayoutFigure,
  LayoutFlag,
  type Mark,
  Marks,
  Ticks,
  WORDS_SHIFT,
} from "./core.gen";
import type { Instance } from "./instance";

/**
 * Returns the layout flag that selects a notation (one author's names for messages and variables)
 * by its index.
 */
export const words = (index: number): number => (index + 1) << WORDS_SHIFT;

/** `words(ALL_WORDS)` is a mask of all the layout flag bits that select the notation. */
export const ALL_WORDS = 254;

/** Computes the layout of the open run and copies it out of the core. */
export function readLayout(
  core: Instance,
  shape: LayoutOptions,
): { arrays: LayoutArrays; figures: number[] } {
  core.call("layout", shape.width, shape.flags);
  const array = (name: LayoutArray): ArrayBuffer =>
    core.bytes(core.call("layoutarray", name), core.call("layoutbytes", name));
  const figure = (name: LayoutFigure): number => core.call("layoutfigure", name);
  return {
    arrays: {
      x: array(LayoutArray.X),
      head: array(LayoutArray.Head),
      arrows: array(LayoutArray.Arrows),
      marks: array(LayoutArray.Marks),
      gaps: array(LayoutArray.Gaps),
      folds: array(LayoutArray.Folds),
      ticks: array(LayoutArray.Ticks),
      labels: array(LayoutArray.Labels),
      labelEnds: array(LayoutArray.LabelEnds),
      left: array(LayoutArray.Omitted),
      foldHeartbeats: array(LayoutArray.FoldHeartbeats),
      valueHues: array(LayoutArray.ValueHues),
    },
    figures: [figure(LayoutFigure.Width), figure(LayoutFigure.Lanes)],
  };
}

export interface Arrow {
  x1: number;
  x2: number;
  send: number;
  end: number;
  label: string;
  labelX: number;
  from: number;
  to: number;
  /** The node whose ballot or command the message carries. */
  owner: number;
  lost: boolean;
  /**
   * Whether a real node has sent the message, and no recording shows its end. It has probably
   * arrived or been lost long ago, so it must not stay in flight.
   */
  isStub: boolean;
  hue: number;
  dash: Dash;
  head: Head;
  reach: number;
  flags: Flag;
}
export interface MarkItem {
  x: number;
  event: number;
  label: string;
  labelX: number;
  row: number;
  kind: Mark;
  hue: number;
  lane: Lane;
}
export interface Gap {
  x1: number;
  x2: number;
  event: number;
  kind: GapKind;
  row: number;
  to: number;
}
export interface Tick {
  us: number;
  x: number;
  event: number;
}
export interface Fold extends Tick {
  /** How many heartbeats were sent during this stretch of time, which the diagram skips. */
  heartbeats: number;
}

export class Layout {
  readonly x: Int32Array;
  readonly head: Int32Array;
  readonly arrowCount: number;
  readonly markCount: number;
  readonly gaps: Gap[];
  readonly folds: Fold[];
  readonly ticks: Tick[];
  /** How many events the layout covers. */
  readonly count: number;
  readonly width: number;
  readonly lanes: number;
  readonly vertical: boolean;
  /**
   * The positions at which playback can stop: after each visible event, and at the end. It is
   * undefined if no event is hidden.
   */
  readonly stops: Uint32Array | undefined;
  /** Whether the last event is hidden. */
  readonly endsHidden: boolean;
  /**
   * For each block of arrows, the largest x at which one of them ends. This lets arrowsWithin skip
   * whole blocks.
   */
  private reach: Int32Array;
  private arrows: Arrows;
  private marks: Marks;
  private labels: string[];
  /** The hue of each label, if colors stand for values. */
  private valueHues: Uint8Array;
  /** The color of each node, unless it follows from the node's index. */
  private colours: number[] | undefined;

  constructor(
    arrays: LayoutArrays,
    figures: number[],
    shape: LayoutOptions,
    nodes: { name: string }[] = [],
    /** Whether the events were recorded by real nodes. See `Arrow.isStub`. */
    private isRecorded = false,
  ) {
    this.colours = castColours(nodes);
    this.x = new Int32Array(arrays.x);
    this.head = new Int32Array(arrays.head);
    this.count = this.head.length;
    this.arrows = new Arrows(new DataView(arrays.arrows));
    this.marks = new Marks(new DataView(arrays.marks));
    this.arrowCount = arrays.arrows.byteLength / Arrows.bytes;
    this.markCount = arrays.marks.byteLength / Marks.bytes;
    this.width = figures[0] ?? 0;
    this.lanes = figures[1] ?? 0;
    this.vertical = (shape.flags & LayoutFlag.Vertical) !== 0;
    this.labels = readLabels(arrays.labels, arrays.labelEnds);
    this.gaps = readGaps(arrays.gaps);
    this.folds = readFolds(arrays.folds, new Uint32Array(arrays.foldHeartbeats));
    const left = new Uint8Array(arrays.left);
    this.stops = readStops(left);
    this.endsHidden = left.at(-1) === 1;
    this.ticks = readTicks(arrays.ticks);
    this.reach = this.blockMaxima();
    this.valueHues = new Uint8Array(arrays.valueHues);
  }

  /** Whether colors stand for values instead of nodes. See core/diagram/svg_value_color.go. */
  get coloursValues(): boolean {
    return this.valueHues.length > 0;
  }

  /** Returns the color of a node, counting from 0. See cast-colours.ts. */
  colourOf(node: number): number {
    return this.colours?.[node] ?? node;
  }

  private hueOf(items: Arrows | Marks, i: number): number {
    if (this.coloursValues) return this.valueHues[items.label(i)] ?? 0;
    return this.colours && items.hue(i) ? this.colourOf(items.owner(i)) + 1 : items.hue(i);
  }

  /** Returns the playhead's x after `position` events. */
  playhead(position: number): number {
    if (this.count === 0) return 0;
    if (position <= 0) return Math.min(0, this.head[0]! - 12);
    return this.head[Math.min(position, this.count) - 1]!;
  }

  /** Returns the x just before event i, for the line that marks where two compared runs diverge. */
  divergenceX(i: number): number {
    const before = i > 0 ? this.head[Math.min(i, this.count) - 1]! : -12;
    return Math.max(before - 6, Math.min(this.x[i] ?? this.width, before + 12) - 6);
  }

  /** Returns how many events have happened when the playhead is at x. */
  positionAt(x: number): number {
    return firstAt(this.count, (i) => this.head[i]! > x);
  }

  arrow(i: number): Arrow {
    const a = this.arrows;
    const style = a.style(i);
    return {
      x1: a.x1(i),
      x2: a.x2(i),
      send: a.send(i),
      end: a.end(i),
      label: this.labels[a.label(i)] ?? "",
      labelX: a.labelX(i),
      from: a.from(i),
      to: a.to(i),
      owner: a.owner(i),
      isStub: this.isRecorded && a.end(i) < 0,
      lost: (a.flags(i) & Flag.Lost) !== 0,
      hue: this.hueOf(a, i),
      dash: style & 15,
      head: style >> 4,
      reach: a.reach(i),
      flags: a.flags(i),
    };
  }

  mark(i: number): MarkItem {
    const m = this.marks;
    return {
      x: m.x(i),
      event: m.event(i),
      label: this.labels[m.label(i)] ?? "",
      labelX: m.labelX(i),
      row: m.row(i),
      kind: m.kind(i),
      hue: this.hueOf(m, i),
      lane: m.lane(i),
    };
  }

  /** Returns the label of the message sent by event `send`, or "" if it has no arrow yet. */
  labelOf(send: number): string {
    const i = this.findArrow(send);
    return i < 0 ? "" : (this.labels[this.arrows.label(i)] ?? "");
  }

  /** The arrow of the message that an event sends, unless it is not drawn. */
  arrowOf(send: number): Arrow | undefined {
    const i = this.findArrow(send);
    return i < 0 ? undefined : this.arrow(i);
  }

  private findArrow(send: number): number {
    const x = this.x[send];
    if (x === undefined) return -1;
    let i = firstAt(this.arrowCount, (a) => this.arrows.x1(a) >= x);
    for (; i < this.arrowCount && this.arrows.x1(i) === x; i++)
      if (this.arrows.send(i) === send) return i;
    return -1;
  }

  /** Calls f with each arrow that touches [x1, x2], in order. */
  arrowsWithin(x1: number, x2: number, f: (i: number) => void): void {
    const end = firstAt(this.arrowCount, (i) => this.arrows.x1(i) > x2);
    for (let block = 0; block * BLOCK < end; block++) {
      if (this.reach[block]! < x1) continue;
      for (let i = block * BLOCK; i < Math.min(end, (block + 1) * BLOCK); i++) {
        if (this.arrowEnd(i) >= x1) f(i);
      }
    }
  }

  /** Calls f with the index of each event symbol within [x1, x2], in order. */
  marksWithin(x1: number, x2: number, f: (i: number) => void): void {
    let i = firstAt(this.markCount, (m) => this.marks.x(m) >= x1);
    for (; i < this.markCount && this.marks.x(i) <= x2; i++) f(i);
  }

  private arrowEnd(i: number): number {
    return this.arrows.end(i) < 0 && !this.isRecorded ? this.width : this.arrows.x2(i);
  }

  private blockMaxima(): Int32Array {
    const maxima = new Int32Array(Math.ceil(this.arrowCount / BLOCK));
    for (let i = 0; i < this.arrowCount; i++) {
      const block = Math.floor(i / BLOCK);
      maxima[block] = Math.max(maxima[block]!, this.arrowEnd(i));
    }
    return maxima;
  }
}

const BLOCK = 256;

function readLabels(texts: ArrayBuffer, ends: ArrayBuffer): string[] {
  const bytes = new Uint8Array(texts);
  const decoder = new TextDecoder();
  const labels = [""];
  let start = 0;
  for (const end of new Uint32Array(ends)) {
    labels.push(decoder.decode(bytes.subarray(start, end)));
    start = end;
  }
  return labels;
}

function readGaps(array: ArrayBuffer): Gap[] {
  const g = new Gaps(new DataView(array));
  return each(array.byteLength / Gaps.bytes, (i) => ({
    x1: g.x1(i),
    x2: g.x2(i),
    event: g.event(i),
    kind: g.kind(i),
    row: g.row(i),
    to: g.to(i),
  }));
}

function readStops(left: Uint8Array): Uint32Array | undefined {
  if (!left.length) return undefined;
  const stops: number[] = [];
  left.forEach((is, i) => {
    if (!is || i === left.length - 1) stops.push(i + 1);
  });
  return Uint32Array.from(stops);
}

function readFolds(array: ArrayBuffer, heartbeats: Uint32Array): Fold[] {
  const f = new Folds(new DataView(array));
  const count = array.byteLength / Folds.bytes;
  return each(count, (i) => ({
    us: f.micros(i),
    x: f.x(i),
    event: f.event(i),
    heartbeats: heartbeats[i] ?? 0,
  }));
}

function readTicks(array: ArrayBuffer): Tick[] {
  const t = new Ticks(new DataView(array));
  const count = array.byteLength / Ticks.bytes;
  return each(count, (i) => ({ us: t.at(i), x: t.x(i), event: t.event(i) }));
}

function each<T>(count: number, item: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => item(i));
}

/** Finds the first index below n for which `holds` is true, by binary search. Returns n if none. */
function firstAt(n: number, holds: (i: number) => boolean): number {
  let low = 0;
  let high = n;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
