// The overview strip above the slider shows the whole run: how many messages each node sends, and
// when a node became leader or crashed. It is redrawn only when the run or its appearance changes.

import { Kind, NO_NODE } from "../engine/core.gen";
import type { Run } from "../state/run";
import type { Inks } from "./scene";

const HEIGHT = 26;
/**
 * A run with fewer events than this fits into the main diagram, so the overview strip does not draw
 * its messages.
 */
const FEW = 60;

/** How to draw each notable kind of event on top of the shading that shows message traffic. */
const marked = new Map<Kind, (c: CanvasRenderingContext2D, x: number, inks: Inks) => void>([
  [Kind.Lead, (c, x, inks) => stroke(c, x, inks.accent, 1.5, 0.5)],
  [Kind.Crash, (c, x, inks) => stroke(c, x, inks.bad, 1.5, 0.7)],
]);

export class Strip {
  private drawn: unknown[] = [];
  private last: Parameters<Strip["draw"]> | undefined;
  /** The canvas's width. Asking the canvas in each frame would force a layout of the whole page. */
  private width = 0;
  private observer = new ResizeObserver(([entry]) => {
    this.width = entry!.contentRect.width;
    this.draw(...this.last!);
  });

  /** Draws a run, unless nothing has changed since the last call. */
  draw(canvas: HTMLCanvasElement, run: Run, inks: Inks): void {
    if (canvas !== this.last?.[0]) {
      this.observer.disconnect();
      this.observer.observe(canvas);
    }
    this.last = [canvas, run, inks];
    const { trace, describe, layout } = run.state;
    const { width } = this;
    const now = [canvas, trace, trace.count, layout, width, inks, devicePixelRatio];
    if (now.every((x, i) => x === this.drawn[i])) return;
    this.drawn = now;
    const ratio = devicePixelRatio || 1;
    canvas.width = Math.round(width * ratio);
    canvas.height = Math.round(HEIGHT * ratio);
    const c = canvas.getContext("2d")!;
    c.scale(ratio, ratio);
    const nodes = describe?.nodes.length ?? 0;
    if (!nodes || !trace.count || !width) return;
    const events = sliderStops(run);
    if (events.length > FEW) this.traffic(c, run, events, width, nodes, inks);
    events.forEach((event, i) => {
      marked.get(trace.kind(event))?.(c, ((i + 1) / events.length) * width, inks);
    });
  }

  /** Draws one row per node, which is darker where the node sends more messages. */
  private traffic(
    c: CanvasRenderingContext2D,
    run: Run,
    events: Uint32Array,
    width: number,
    nodes: number,
    inks: Inks,
  ): void {
    const { trace } = run.state;
    const columns = Math.min(events.length, Math.ceil(width / 3));
    const sent = new Uint32Array(columns * nodes);
    events.forEach((event, i) => {
      const node = trace.from(event);
      if (trace.kind(event) !== Kind.Send || node === NO_NODE || node >= nodes) return;
      sent[Math.floor((i / events.length) * columns) * nodes + node]!++;
    });
    const most = sent.reduce((a, b) => Math.max(a, b), 1);
    const [w, h] = [width / columns, HEIGHT / nodes];
    c.fillStyle = inks.ink;
    sent.forEach((n, at) => {
      if (!n) return;
      c.globalAlpha = 0.15 + 0.55 * (n / most);
      c.fillRect(Math.floor(at / nodes) * w, (at % nodes) * h + 0.5, w, Math.max(1, h - 1));
    });
    c.globalAlpha = 1;
  }
}

/** Returns the events at which the slider can stop. */
function sliderStops(run: Run): Uint32Array {
  const { steps } = run;
  return Uint32Array.from({ length: steps.count }, (_, i) => steps.position(i + 1) - 1);
}

function stroke(
  c: CanvasRenderingContext2D,
  x: number,
  ink: string,
  width: number,
  alpha: number,
): void {
  c.globalAlpha = alpha;
  c.fillStyle = ink;
  c.fillRect(x - width / 2, 0, width, HEIGHT);
  c.globalAlpha = 1;
}
