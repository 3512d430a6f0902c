// Where the parts of a cluster stand in a box of a given size, in CSS pixels.

import { type Frame, type FrameMessage, WHOLE } from "../engine/frame";

export interface Size {
  width: number;
  height: number;
}

export interface Point {
  x: number;
  y: number;
}

/** A node's centre, and the side of it on which its status and its log stand. */
export interface Place extends Point {
  side: "left" | "right" | "above" | "below";
}

export interface Geometry extends Size {
  /** Whether the box is too narrow for logs beside the nodes. */
  compact: boolean;
  radius: number;
  cell: Size;
  /** How many slots of each log are shown. */
  cells: number;
  /** By node; a hidden node has none. */
  places: (Place | undefined)[];
}

export const clamp = (n: number, low: number, high: number): number =>
  Math.max(low, Math.min(n, high));

/** Puts the servers on a ring, and the clients in its upper corners. */
export function arrange(frame: Frame, { width, height }: Size): Geometry {
  const compact = width < 680;
  const radius = clamp(Math.min(width, height) * 0.072, 22, 48);
  const cell = compact ? { width: 31, height: 18 } : { width: 44, height: 26 };
  const cells = width < 900 ? 3 : 4;
  const logWidth = cells * cell.width;
  // Each server needs room outside the ring for its status and its log.
  const margin = compact
    ? { x: logWidth / 2 + 2, y: radius + 46 }
    : { x: radius + logWidth + 40, y: radius + 26 };

  const servers = frame.nodes.filter((node) => !node.hidden && node.role !== "client");
  const angle = (index: number) => (2 * Math.PI * index) / servers.length;
  // A ring with an odd number of servers has none at the bottom, so it can be taller.
  const lowest = Math.max(0.5, ...servers.map((_, i) => -Math.cos(angle(i))));
  const ry = Math.max(height - 2 * margin.y, 0) / (1 + lowest);
  const rx = Math.min(width / 2 - margin.x, ry * 1.35);

  let clients = 0;
  const places = frame.nodes.map((node): Place | undefined => {
    if (node.hidden) return undefined;
    if (node.role === "client") {
      const inset = compact ? 44 : 84;
      const [row, right] = [clients >> 1, clients++ % 2 === 1];
      return {
        x: right ? width - inset : inset,
        y: (compact ? 22 : 48) + 64 * row,
        side: "below",
      };
    }
    const a = angle(servers.indexOf(node));
    const [dx, dy] = [Math.sin(a), -Math.cos(a)];
    const side = compact ? (dy < 0.01 ? "above" : "below") : dx < -0.01 ? "left" : "right";
    return { x: width / 2 + rx * dx, y: margin.y + ry * (1 + dy), side };
  });
  return { width, height, compact, radius, cell, cells, places };
}

/** The point at a fraction of the way from the rim of one node to the rim of another. */
export function along(g: Geometry, from: number, to: number, fraction: number): Point {
  const [a, b] = [g.places[from]!, g.places[to]!];
  const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
  const rim = Math.min((g.radius + 8) / length, 0.45);
  const part = rim + (1 - 2 * rim) * fraction;
  return { x: a.x + (b.x - a.x) * part, y: a.y + (b.y - a.y) * part };
}

/** Where a message is drawn. Without motion it stands still, nearer to its receiver. */
export function messagePoint(g: Geometry, message: FrameMessage, still: boolean): Point {
  const standing = message.doomed ? 0.42 : 0.6;
  return along(g, message.from, message.to, still ? standing : message.position / WHOLE);
}
