// Draws the diagram's texts so that none overlaps another. The core's layout leaves space for most
// of them, but it knows neither the browser's font nor the zoom.

import type { Hit, Point, Scene } from "./scene";
import type { Target } from "./targets";

/** When two labels compete for a place, the kind that comes first here gets it. */
const KINDS = ["headline", "current", "event", "axis"] as const;

/** A text that is waiting to be drawn. It starts at x, and y is its baseline. */
export interface Label {
  kind: (typeof KINDS)[number];
  text: string;
  x: number;
  y: number;
  ink: string;
  font: string;
  alpha: number;
  /** The direction in which the label may move by one line if its place is taken. */
  away?: number;
  /** Whether the label extends toward other lifelines, whose symbols it must not cover. */
  crosses?: boolean;
  hit?: Hit;
}

/** The height of a line of text, and the least space between two texts on one line. */
const LINE = 12;
const GAP = 3;
const CLICK_RADIUS = 3;

type Context = CanvasRenderingContext2D;

/**
 * Draws each label that finds a free place, with an outline that keeps it legible over lines.
 * `symbols` are the positions of the event symbols. It returns the labels that can be clicked.
 */
export function drawLabels(c: Context, s: Scene, labels: Label[], symbols: Point[]): Target[] {
  const taken: { x: number; y: number; end: number }[] = [];
  const targets: Target[] = [];
  c.setLineDash([]);
  c.strokeStyle = s.inks.paper;
  c.lineWidth = 3.5;
  for (const label of labels.toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind))) {
    const { x, hit, away = 0 } = label;
    c.font = label.font;
    const text = label.crosses ? fitBetweenSymbols(c, label, symbols) : label.text;
    const end = x + c.measureText(text).width;
    const isFree = (y: number) =>
      !taken.some((o) => Math.abs(y - o.y) < LINE && x < o.end + GAP && o.x < end + GAP);
    const y = [label.y, label.y + away * LINE].find(isFree);
    if (y === undefined) continue; // the shape's tooltip still shows the text
    taken.push({ x, y, end });
    c.globalAlpha = label.alpha;
    c.strokeText(text, x, y);
    c.fillStyle = label.ink;
    c.fillText(text, x, y);
    const path = [x, end].map((edge): Point => [edge, y - 4]);
    if (hit) targets.push({ hit, path, radius: CLICK_RADIUS });
  }
  c.globalAlpha = 1;
  return targets;
}

/** Truncates a label so that it covers no symbol to its right. */
function fitBetweenSymbols(c: Context, { text, x, y }: Label, symbols: Point[]): string {
  const end = x + c.measureText(text).width;
  const covered = symbols.filter(([a, b]) => Math.abs(y - 4 - b) < 11 && a > x && a - 7 < end);
  return truncated(c, text, Math.min(...covered.map(([a]) => a - 10 - x)));
}

/** Truncates a text to a width of `space` pixels. */
export function truncated(c: Context, text: string, space: number): string {
  if (c.measureText(text).width <= space) return text;
  let end = text.length - 1;
  while (end > 0 && c.measureText(`${text.slice(0, end)}…`).width > space) end--;
  return `${text.slice(0, end)}…`;
}
