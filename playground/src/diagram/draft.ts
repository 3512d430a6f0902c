// A draft is the preview of a drag in the diagram, before it becomes a statement of the scenario.
// It is either a partition between two lifelines (a "wall") or a delayed message.

import type { Arrow } from "../engine/layout";
import { AXIS, across, along, point, type Scene } from "./scene";

export type Draft =
  | { is: "wall"; row: number; position: number; from: number; to: number; text: string }
  | { is: "delay"; send: number; arrow: Arrow; x: number; by: number; text: string };

const FONT = "600 12px ui-sans-serif, system-ui, sans-serif";

export function drawDraft(c: CanvasRenderingContext2D, s: Scene, draft: Draft): void {
  const { view: v, inks } = s;
  c.save();
  c.strokeStyle = c.fillStyle = inks.accent;
  c.lineWidth = 3;
  c.font = FONT;
  c.beginPath();
  if (draft.is === "wall") {
    const side = across(v, draft.row) + v.rowHeight / 2;
    const [from, to] = [along(v, draft.from), along(v, draft.to)];
    c.setLineDash([2, 7]);
    if (v.vertical) stroke(c, side, from, side, to);
    else stroke(c, from, side, to, side);
    drawText(
      c,
      s,
      draft.text,
      v.vertical ? side + 8 : from + 4,
      v.vertical ? from - 8 : side - 9,
    );
  } else {
    const { arrow, x } = draft;
    const end = point(v, x, arrow.to);
    stroke(c, ...point(v, arrow.x1, arrow.from), ...end);
    c.beginPath();
    c.arc(...end, 5, 0, 7);
    c.fill();
    drawText(c, s, draft.text, end[0] + 8, end[1] - 9);
  }
  c.restore();
}

function stroke(c: CanvasRenderingContext2D, x1: number, y1: number, x2: number, y2: number) {
  c.moveTo(x1, y1);
  c.lineTo(x2, y2);
  c.stroke();
}

/** Draws a text on an opaque background, and keeps it inside the picture. */
function drawText(
  c: CanvasRenderingContext2D,
  s: Scene,
  text: string,
  x: number,
  y: number,
): void {
  const { width } = c.measureText(text);
  const left = Math.max(4, Math.min(x, s.view.width - width - 6));
  const top = Math.max(AXIS, y);
  c.fillStyle = s.inks.paper;
  c.fillRect(left - 3, top - 12, width + 6, 16);
  c.fillStyle = s.inks.accent;
  c.fillText(text, left, top);
}

/** Formats a duration in the scenario language. It is rounded, because dragging is imprecise. */
export function formatDuration(us: number): string {
  const rounded = us >= 10_000 ? 1000 : us >= 1000 ? 100 : 1;
  const whole = Math.max(1, Math.round(us / rounded) * rounded);
  return whole % 1000 ? `${whole}us` : `${whole / 1000}ms`;
}

/** Formats the two sides of a partition: the nodes up to `row`, and the nodes below it. */
export function sides(names: string[], row: number): string {
  return `${names.slice(0, row + 1).join(" ")} | ${names.slice(row + 1).join(" ")}`;
}
