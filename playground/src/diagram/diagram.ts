// Diagram manages the canvas of the space-time diagram: its size, panning, zooming and hit testing.
// It repaints only on demand, at most once per animation frame.

import { WHOLE } from "../engine/core.gen";
import type { Arrow } from "../engine/layout";
import { messageEvents } from "../model/navigation";
import type { Trace } from "../model/trace";
import type { Run } from "../state/run";
import { type Draft, formatDuration, sides } from "./draft";
import { paint } from "./paint";
import {
  AXIS,
  arrowPath,
  extent,
  follow,
  type Hit,
  LANE,
  type Scene,
  timeAt,
  type Viewport,
} from "./scene";
import { nearest, type Target } from "./targets";
import { inks } from "./theme";
import { onlyNodes } from "./visible";

/** The maximum total height of the rows of a compact diagram. */
const COMPACT_ROWS = 420;
/** The minimum distance between two rows. */
const MIN_ROW = 30;
/**
 * The maximum distance between rows. ROW applies beside a lesson's text, HALF_ROW when two runs are
 * compared, and WIDE_ROW on the Workbench screen.
 */
const ROW = 68;
const HALF_ROW = 42;
const WIDE_ROW = 116;
/** The height that the Workbench screen needs for its controls above and below the diagram. */
const WORKBENCH_CHROME = 306;
/** The factor by which the Workbench enlarges a diagram if the window is tall enough. */
const WORKBENCH_SCALE = 1.2;
/** The margin below the last row. */
const FOOTER = 34;
/** The total margin left and right of the columns on a phone. */
const SIDES = 58 + 40;
/**
 * In presentation mode, STAGE_WIDTH is the diagram's width before scaling, and STAGE_ROWS holds the
 * minimum and maximum distance between rows.
 */
const STAGE_WIDTH = 640;
const STAGE_ROWS = [20, 96] as const;
/** The space kept free for the buttons at the bottom of the screen in presentation mode. */
const STAGE_BUTTONS = 50;
export const PHONE_WIDTH = 700;

export class Diagram {
  private scheduled = false;
  private zoom = 1;
  /** How far the user has panned away from the default view, which follows the playhead. */
  private panOffset = 0;
  private hover: Hit | undefined;
  /** The picture on the canvas: its run, its viewport, and its clickable shapes. */
  private onCanvas: { trace: Trace; view: Viewport; targets: Target[] } | undefined;
  private shownAt = -1;
  private shown: Trace | undefined;
  /** The partition or delay that the user is currently dragging. */
  private draft: Draft | undefined;
  /** Whether the next drag draws a partition. */
  drawsPartition: () => boolean = () => false;
  /** Whether the diagram shares the window with a lesson's text. */
  compact: () => boolean = () => false;
  /** Whether the diagram fills its box on the page to read. */
  reading: () => boolean = () => false;
  /** Whether the picture fills the screen. */
  staged: () => boolean = () => false;
  /** How many events this run shares with the run it is compared to; undefined if there is none. */
  commonEvents: () => number | undefined = () => undefined;
  /** The properties whose violations are drawn; undefined means all. */
  shownChecks: () => string[] | undefined = () => undefined;
  fading: () => Scene["fading"] = () => undefined;
  /** The events that stand out from all others, unless the run has a focus of its own. */
  highlighted: () => Scene["focus"] = () => undefined;
  /** Called with each scene that has been painted. */
  onPaint: (scene: Scene) => void = () => undefined;
  /** Counts repaints, so that tests can wait for one. */
  painted = 0;

  constructor(
    readonly canvas: HTMLCanvasElement,
    private run: () => Run,
    private onShape: (rowHeight: number, vertical: boolean) => void,
  ) {
    new ResizeObserver(() => this.resize()).observe(canvas.parentElement!);
    // A change of the window's height alone does not resize the box.
    addEventListener("resize", () => this.resize());
  }

  get vertical(): boolean {
    return innerWidth <= PHONE_WIDTH && !(this.staged() && innerWidth > innerHeight);
  }

  /**
   * Whether the diagram takes all available height. In a portrait window, it leaves space for the
   * panels.
   */
  private get fillsWorkbench(): boolean {
    const landscape = !this.vertical && (this.reading() || innerWidth > innerHeight);
    return landscape && !this.staged() && !this.compact() && this.commonEvents() === undefined;
  }

  private get availableHeight(): number {
    return this.reading()
      ? this.canvas.parentElement!.clientHeight
      : innerHeight - WORKBENCH_CHROME;
  }

  /**
   * The factor by which everything is enlarged. In presentation mode, the diagram must be legible
   * from the back of a room.
   */
  get scale(): number {
    // On the page to read, showing more of the run matters more than larger type.
    if (this.fillsWorkbench && !this.reading()) {
      const needed = this.header() + this.gaps() * ROW + FOOTER;
      const hasSpace = this.availableHeight >= needed * WORKBENCH_SCALE;
      return hasSpace ? WORKBENCH_SCALE : 1;
    }
    if (!this.staged()) return 1;
    const { clientWidth: width, clientHeight } = this.canvas.parentElement!;
    const gaps = this.gaps();
    if (this.vertical) return Math.max(1, Math.min(2, width / (SIDES + gaps * 50)));
    const most = (clientHeight - STAGE_BUTTONS) / (this.header() + gaps * STAGE_ROWS[0]);
    return Math.max(0.2, Math.min(Math.max(1, width / STAGE_WIDTH), most));
  }

  /** The number of gaps between the rows, which is one less than the number of visible nodes. */
  private gaps(): number {
    return Math.max(1, (this.run().visible.length || 3) - 1);
  }

  /** The height of the area above the first row, which holds the time axis and the annotations. */
  private header(): number {
    return AXIS + 30 + (this.run().state.layout?.lanes ?? 1) * LANE;
  }

  resize(): void {
    this.onShape(this.rowHeight(), this.vertical);
    this.draw();
  }

  draw(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    requestAnimationFrame(() => {
      this.scheduled = false;
      this.drawNow();
    });
  }

  private drawNow(): void {
    const scene = this.scene();
    if (!scene) return;
    const { canvas } = this;
    canvas.dataset.first ??= String(Math.round(performance.now()));
    canvas.dataset.position = String(scene.position);
    if (!canvas.offsetParent) return; // another picture is shown in its place
    const { width, height } = scene.view;
    const { scale } = this;
    const ratio = (devicePixelRatio || 1) * scale;
    if (
      canvas.width !== Math.round(width * ratio) ||
      canvas.height !== Math.round(height * ratio)
    ) {
      canvas.width = Math.round(width * ratio);
      canvas.height = Math.round(height * ratio);
      canvas.style.height = `${height * scale}px`;
    }
    const context = canvas.getContext("2d")!;
    // With a fractional size, the background covers the last row of pixels only partly.
    context.resetTransform();
    context.clearRect(0, 0, context.canvas.width, context.canvas.height);
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    this.onCanvas = {
      trace: this.run().state.trace,
      view: scene.view,
      targets: paint(context, scene),
    };
    canvas.dataset.painted = String(++this.painted);
    this.onPaint(scene);
  }

  scene(): Scene | undefined {
    const { layout, position, cursor, describe, selection, pair, trace } = this.run().state;
    if (!layout || !describe) return undefined;
    const playhead = cursor ?? layout.playhead(position);
    if (this.shownAt !== position || this.shown !== trace)
      [this.panOffset, this.shownAt, this.shown] = [0, position, trace];
    const view = this.viewport(layout.width, playhead);
    const highlighted = new Set(pair);
    if (position > 0) highlighted.add(position - 1);
    const sent = selection?.is === "message" ? messageEvents(trace, selection.message).sent : -1;
    // A line of an account, which is a note with a value, is drawn as its time and not repeated.
    const isTimed = position > 0 && position <= trace.count && trace.valueId(position - 1) !== 0;
    const { visible } = this.run();
    const nodes = visible.map((index) => ({ name: describe.nodes[index]!.name, index }));
    const commonEvents = this.commonEvents();
    const divergesAt =
      commonEvents !== undefined && commonEvents < trace.count
        ? layout.divergenceX(commonEvents)
        : undefined;
    return {
      layout: visible.length < describe.nodes.length ? onlyNodes(layout, visible) : layout,
      nodes,
      position,
      playhead,
      hover: this.hover,
      highlighted,
      captioned: this.run().state.playing || this.compact() || isTimed ? -1 : position - 1,
      showsViolation: (event) => this.shownChecks()?.includes(trace.note(event)) ?? true,
      namesChecks: !this.reading(),
      fading: this.fading(),
      selectedSend: sent,
      selectedNode: selection?.is === "node" ? selection.node : -1,
      divergesAt,
      focus: this.run().state.focus?.events ?? this.highlighted(),
      draft: this.draft,
      view,
      inks: inks(),
    };
  }

  private viewport(length: number, playhead: number): Viewport {
    const box = this.canvas.parentElement!;
    const { vertical, scale } = this;
    const width = box.clientWidth / scale;
    const rowHeight = this.rowHeight();
    const nodes = this.run().visible.length;
    let margin = vertical ? 58 : this.header();
    const rows = margin + (nodes - 1) * rowHeight;
    let height = rows + FOOTER;
    if (this.staged()) {
      height = box.clientHeight / scale;
      if (!vertical) margin += Math.max(0, (height - STAGE_BUTTONS / scale - rows) / 2);
    } else if (vertical) height = box.clientHeight;
    const gutter = vertical ? 26 : this.gutter();
    const view = { width, height, gutter, margin, rowHeight, zoom: this.zoom, pan: 0, vertical };
    view.zoom *= fill(extent(view), length);
    const limit = Math.max(0, length * view.zoom - extent(view) + 60);
    const pan = follow(view, length, playhead) + this.panOffset;
    return { ...view, pan: Math.max(0, Math.min(pan, limit)) };
  }

  private gutter(): number {
    const names = this.run().state.describe?.nodes ?? [];
    const longest = Math.max(1, ...names.map((n) => n.name.length));
    return Math.min(140, 26 + longest * 9);
  }

  private rowHeight(): number {
    const gaps = this.gaps();
    const { scale } = this;
    if (this.vertical) return Math.floor((innerWidth / scale - SIDES) / gaps);
    if (this.staged()) {
      const space =
        (this.canvas.parentElement!.clientHeight - STAGE_BUTTONS) / scale - this.header();
      return Math.max(STAGE_ROWS[0], Math.min(STAGE_ROWS[1], Math.floor(space / gaps)));
    }
    const [space, most] = this.fillsWorkbench
      ? [
          this.availableHeight / scale - this.header() - FOOTER,
          this.reading() ? Infinity : WIDE_ROW,
        ]
      : [COMPACT_ROWS, this.commonEvents() === undefined ? ROW : HALF_ROW];
    return Math.max(MIN_ROW, Math.min(most, Math.floor(space / gaps)));
  }

  /** Returns the shape within `reach` pixels of a point. Touch input passes a larger reach. */
  at(x: number, y: number, reach = 9): Hit | undefined {
    // The canvas may still show the previous run. Ignore it then, because its events may not exist
    // in the current run.
    if (!this.onCanvas || this.onCanvas.trace !== this.run().state.trace) return undefined;
    const { view, targets } = this.onCanvas;
    const [time, side] = view.vertical ? [y, x] : [x, y];
    // The column of node names covers any shapes that have scrolled under it, so only a name can be
    // hit in that column.
    const onNames = time < view.gutter;
    const uncovered = targets.filter(({ hit }) => (hit.is === "node") === onNames);
    const hit = nearest(uncovered, [x, y], onNames ? 2 * reach : reach);
    if (hit || onNames || side >= view.margin - view.rowHeight * 0.3) return hit;
    return { is: "axis", x: timeAt(view, time) };
  }

  /** Returns the position in the run that corresponds to a point on the canvas. */
  positionAt(x: number, y: number): number {
    const scene = this.scene();
    if (!scene) return 0;
    return scene.layout.positionAt(timeAt(scene.view, this.vertical ? y : x));
  }

  /**
   * Returns the arrow whose head is at a point. The user can drag that head to delay the message.
   */
  headAt(px: number, py: number, reach: number): { send: number; arrow: Arrow } | undefined {
    const scene = this.scene();
    const { source, describe } = this.run().state;
    if (!scene || source !== "text" || describe?.schedule === "by-hand") return undefined;
    const { layout, view } = scene;
    const x = timeAt(view, this.vertical ? py : px);
    let found: { send: number; arrow: Arrow } | undefined;
    let least = reach;
    layout.arrowsWithin(x - reach, x + reach, (i) => {
      const arrow = layout.arrow(i);
      if (arrow.end < 0 || arrow.reach < WHOLE) return;
      const [ax, ay] = arrowPath(scene, arrow).at(-1)!;
      const away = Math.hypot(px - ax, py - ay);
      if (away < least) [least, found] = [away, { send: arrow.send, arrow }];
    });
    return found;
  }

  /** Whether the message that an event sent is selected. */
  isSelected(send: number): boolean {
    const { selection, trace } = this.run().state;
    return selection?.is === "message" && selection.message === trace.message(send);
  }

  /** Previews a delayed message, which arrives at `place` pixels along the time axis. */
  draftDelay(send: number, arrow: Arrow, place: number): void {
    const scene = this.scene();
    if (!scene) return;
    const { trace } = this.run().state;
    const x = Math.max(arrow.x1, timeAt(scene.view, place));
    const by = Math.round(this.microsAt(x) - trace.at(arrow.end));
    const text = by > 0 ? `${formatDuration(by)} later` : "drag forward to delay";
    this.draft = { is: "delay", send, arrow, x, by, text };
    this.draw();
  }

  /**
   * Previews a partition that the user is dragging from the screen point `from` to `to`. It
   * separates the lifelines on either side of `from`, and lasts until the time at `to`.
   */
  draftPartition(from: [number, number], to: [number, number]): void {
    const scene = this.scene();
    if (!scene) return;
    const { view, nodes, layout } = scene;
    const [time, side] = this.vertical ? [1, 0] : [0, 1];
    const row = Math.floor((from[side]! - view.margin) / view.rowHeight);
    const between = Math.max(0, Math.min(nodes.length - 2, row));
    const x = timeAt(view, from[time]!);
    // A partition must name the hidden nodes too, or they would keep all their links.
    const names = this.run().state.describe!.nodes.map((n) => n.name);
    this.draft = {
      is: "wall",
      row: between,
      position: layout.positionAt(x),
      from: x,
      to: Math.max(x + 24, timeAt(view, to[time]!)),
      text: sides(names, nodes[between]!.index),
    };
    this.draw();
  }

  /** Ends the preview and returns it. */
  takeDraft(): Draft | undefined {
    const { draft } = this;
    this.draft = undefined;
    this.draw();
    return draft;
  }

  /** Returns the virtual time at x, interpolated between the neighboring events. */
  private microsAt(x: number): number {
    const { layout, trace } = this.run().state;
    if (!layout?.count) return 0;
    const next = layout.positionAt(x);
    const [x0, t0] = next > 0 ? [layout.head[next - 1]!, trace.at(next - 1)] : [0, 0];
    const last = layout.count - 1;
    // After the last event, extrapolate at the run's average rate.
    const pace = trace.at(last) / Math.max(1, layout.head[last]!);
    if (next > last) return t0 + (x - x0) * pace;
    const [x1, t1] = [layout.head[next]!, trace.at(next)];
    return t0 + ((x - x0) / Math.max(1, x1 - x0)) * (t1 - t0);
  }

  /** Pans by a distance, but not past the end of the diagram. Returns the unused distance. */
  pan(by: number): number {
    const scene = this.scene();
    if (!scene) return by;
    const before = scene.view.pan;
    const base = follow(scene.view, scene.layout.width, scene.playhead);
    this.panOffset = before - base + by;
    const { pan } = this.scene()!.view;
    this.panOffset = pan - base;
    this.draw();
    return by - (pan - before);
  }

  /** Zooms by a factor, keeping the point at `place` on the time axis fixed. */
  zoomBy(factor: number, place: number): void {
    const before = this.scene();
    if (!before) return;
    const x = timeAt(before.view, place);
    this.zoom = Math.max(0.05, Math.min(4, this.zoom * factor));
    const after = this.scene()!;
    this.pan((x - timeAt(after.view, place)) * after.view.zoom);
  }

  /**
   * Highlights the shape under the pointer. `taken` means that the pointer is on an arrowhead that
   * can be dragged.
   */
  hoverOver(over: Hit | undefined, taken = false): void {
    const along = this.vertical ? "ns-resize" : "ew-resize";
    const cursor = !over ? "" : over.is === "axis" ? along : "pointer";
    this.canvas.style.cursor = this.drawsPartition() ? "crosshair" : taken ? "grab" : cursor;
    if (JSON.stringify(over) === JSON.stringify(this.hover)) return;
    this.hover = over;
    this.draw();
  }
}

/** Returns the factor by which a short run is stretched to fill the available length. */
function fill(space: number, length: number): number {
  return Math.max(1, Math.min(2.6, (space - 60) / Math.max(1, length)));
}
