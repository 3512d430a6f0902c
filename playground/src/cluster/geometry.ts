// Computes the positions of a cluster's parts in a box of a given size, in CSS pixels.

import { type Cluster, type FrameMessage, type FrameNode, WHOLE } from "../engine/frame";

export interface Size {
  width: number;
  height: number;
}

export interface Point {
  x: number;
  y: number;
}

/** A rectangle, given by its center and its size. */
export type Box = Point & Size;

/** A node's center, and the side on which its status, state and log are drawn. */
export interface Place extends Point {
  side: "left" | "right" | "above" | "below";
  /** The width that is available for the node's status, state and log. */
  space: number;
  /** How far below its usual place a block beside the node is drawn. */
  drop?: number;
}

export interface Geometry extends Size {
  /** Whether the box is too narrow for logs beside the nodes. */
  compact: boolean;
  /** Whether the nodes show their state, as they do in a recorded run. */
  detailed: boolean;
  radius: number;
  /** The height of a line of state, and the average width of a character in it. */
  text: Size;
  cell: Size;
  /** How many slots of each log are shown. */
  cells: number;
  logWidth: number;
  /** Whether the slots are stacked vertically because their labels are long. */
  stacked: boolean;
  /** The place of each node, by index. It is undefined for a hidden node. */
  places: (Place | undefined)[];
}

type Measures = Omit<Geometry, "places">;

export const clamp = (n: number, low: number, high: number): number =>
  Math.max(low, Math.min(n, high));

/** Truncates a text to `length` characters, ending it with an ellipsis. */
export function shorten(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}

/** A column with fewer characters than this cannot show a vote in two lines. */
const NARROW_COLUMN = 16;

/** Breaks a text into a few lines of `length` characters, between words where possible. */
export function wrap(text: string, length: number): string[] {
  const most = length < NARROW_COLUMN ? 4 : 2;
  const lines: string[] = [];
  let rest = text;
  while (rest.length > length && lines.length < most - 1) {
    // A ballot's number stays with the word before it.
    const space = rest.replace(/(?<=ballot) (?=\d+$)/, "-").lastIndexOf(" ", length);
    const end = space + 1 || rest.lastIndexOf("_", length - 1) + 1 || length;
    lines.push(rest.slice(0, end).trimEnd());
    rest = rest.slice(end);
  }
  return [...lines, shorten(rest, length)];
}

export function cellWidth({ compact }: { compact: boolean }, letters: number): number {
  return compact ? Math.max(31, letters * 6.1 + 7) : Math.max(44, letters * 7.3 + 9);
}

export function clientSize({ compact }: Measures): Size {
  return compact ? { width: 50, height: 26 } : { width: 76, height: 40 };
}

/** The heights of a node's gauges, in lines of text. */
export const GAUGE_LINES = { lease: 1.3, clock: 1.2, disk: 1.6, stored: 3.5 };

/** Play has little space, so it shows only the clocks that are wrong. */
export function showsClock({ clock }: FrameNode, detailed: boolean): boolean {
  return clock !== undefined && (detailed || clock.rate !== WHOLE);
}

/** The number of lines to reserve for the gauges of some nodes. */
export function gaugeLines(cluster: Cluster, nodes = cluster.nodes): number {
  // A write is usually unsynced only briefly, and the picture should not jump because of it.
  const hasDisk = (node: FrameNode) => cluster.syncsByHand || node.disk === "wiped";
  const linesOf = (node: FrameNode) =>
    (cluster.leases && !node.upper ? GAUGE_LINES.lease : 0) +
    (showsClock(node, cluster.rows !== undefined) ? GAUGE_LINES.clock : 0) +
    (node.stored ? GAUGE_LINES.stored : hasDisk(node) ? GAUGE_LINES.disk : 0);
  return Math.max(0, ...nodes.map(linesOf));
}

/**
 * Puts three or more peer servers on a ring. Any other cluster gets two rows, with the nodes that
 * send requests (such as proposers) above the nodes that reply.
 */
export function arrange(cluster: Cluster, { width, height }: Size): Geometry {
  const shown = cluster.nodes.filter((node) => !node.hidden);
  const upper = shown.filter((node) => node.upper || node.role === "client");
  const lower = shown.filter((node) => !upper.includes(node));
  const inRing = lower.length > 2 && upper.every((node) => node.role === "client");
  const compact = width < 680;
  const widest = inRing ? lower.length / 2 : Math.max(upper.length, lower.length);
  const radius = Math.min(
    clamp(Math.min(width, height) * 0.072, 22, 48),
    (0.36 * width) / widest,
  );
  const text = compact ? { width: 6.2, height: 13 } : { width: 7.4, height: 19 };
  const label = cluster.longestCell ?? 0;
  const detailed = cluster.rows !== undefined;
  const cell = { width: cellWidth({ compact }, label), height: compact ? 18 : 26 };
  const hasSpace = detailed && lower.length <= 4;
  const wanted = compact ? (hasSpace ? 140 : 112) : hasSpace ? 210 : width < 900 ? 150 : 200;
  const logSpace = Math.min(wanted, width / (inRing ? Math.ceil(widest) - 1 : lower.length) - 8);
  const stacked = !compact && label > 12;
  const fitting = stacked
    ? height / (inRing ? lower.length + 1 : 4) / cell.height
    : logSpace / cell.width;
  const cells = cluster.longestCell === 0 ? 0 : clamp(Math.floor(fitting), 1, 4);
  const logWidth = cells && detailed ? logSpace : cells * cell.width;
  const m = { width, height, compact, detailed, radius, text, cell, cells, logWidth, stacked };
  const lines = (cluster.rows ?? 0) + gaugeLines(cluster, lower);
  const places = inRing ? ring(m, upper, lower, lines) : rows(m, upper, lower, cluster);
  return { ...m, places: cluster.nodes.map((node) => places.get(node)) };
}

/** The height of a node's status, lines of state and log. */
export function detailsHeight(m: Measures, lines: number): number {
  const log = m.stacked ? m.cells * m.cell.height : m.cell.height + (m.compact ? 2 : 16);
  return (lines + 1) * m.text.height + (m.cells ? log : 0);
}

function ring(
  m: Measures,
  clients: FrameNode[],
  servers: FrameNode[],
  lines: number,
): Map<FrameNode, Place> {
  const { width, height, compact, radius } = m;
  const space = Math.max(
    m.stacked ? m.cell.width + 30 : m.logWidth,
    lines ? (m.detailed || !compact ? 22 : 16) * m.text.width : 0,
    90,
  );
  const details = detailsHeight(m, lines);
  // Each server needs space outside the ring for its details.
  const [outside, level] = [radius + details + 13, Math.max(radius + 26, details / 2 + 8)];
  // A small ring in a tall box can use the whole width if its details go below the nodes.
  const tall = !compact && m.detailed && servers.length <= 4 && height > 2 * outside + 130;
  // From six servers on, the links at the top and the bottom would pass over a log beside them.
  const flat = servers.length > 5;
  const margin = {
    x: compact ? space / 2 + 2 : tall ? space / 2 + 24 : radius + space + 40,
    y: compact || flat ? outside : level,
  };
  const bottom = compact || (tall && servers.length === 3) ? outside : level;
  const angle = (index: number) => (2 * Math.PI * index) / servers.length;
  // A ring with an odd number of servers has none at the bottom, so it can be taller.
  const lowest = Math.max(0.5, ...servers.map((_, i) => -Math.cos(angle(i))));
  // In a box that is too low, cut off some details rather than pile up the servers.
  const ry = Math.max(height - margin.y - bottom, 2.5 * radius) / (1 + lowest);
  const rx = Math.min(
    width / 2 - margin.x,
    Math.max(ry * 1.35, radius * (flat && !compact ? 7.5 : 6)),
  );

  const places = new Map<FrameNode, Place>();
  servers.forEach((node, i) => {
    const [dx, dy] = [Math.sin(angle(i)), -Math.cos(angle(i))];
    const wide = tall && Math.abs(dx) > 0.01 ? "below" : dx < -0.01 ? "left" : "right";
    const side = compact || (flat && i === 0) ? (dy < 0.01 ? "above" : "below") : wide;
    const drop = flat && dy > 0.99 ? details / 2 : 0;
    places.set(node, { x: width / 2 + rx * dx, y: margin.y + ry * (1 + dy), side, space, drop });
  });
  // From six servers on, the details of the upper ones reach the corners of a narrow box.
  if (compact && !m.detailed && servers.length > 5 && clients.length <= 2) {
    for (const [i, node] of clients.entries()) places.set(node, cornerPlace(m, i === 0));
    return places;
  }
  const inset = compact ? (m.detailed ? 56 : 44) : 84;
  const pitch = m.detailed && !compact ? 96 : 64;
  clients.forEach((node, i) => {
    const [x, y] = [i % 2 ? width - inset : inset, (compact ? 22 : 48) + pitch * (i >> 1)];
    places.set(node, { x, y, side: "below", space: 2 * inset });
  });
  return places;
}

/** Puts a client into an upper corner, with its status between it and the top server's details. */
function cornerPlace(m: Measures, isLeft: boolean): Place {
  const client = clientSize(m);
  const inset = client.width / 2 + 3;
  const space = (m.width - m.logWidth) / 2 - client.width - 15;
  const y = client.height / 2 + 2;
  return isLeft
    ? { x: inset, y, side: "right", space }
    : { x: m.width - inset, y, side: "left", space };
}

function rows(
  m: Measures,
  upper: FrameNode[],
  lower: FrameNode[],
  cluster: Cluster,
): Map<FrameNode, Place> {
  const { width, height, radius, text } = m;
  const places = new Map<FrameNode, Place>();
  const put = (row: FrameNode[], y: number, side: Place["side"]): void => {
    const space = Math.min(width / row.length, 420);
    row.forEach((node, i) => {
      const x = width / 2 + (i - (row.length - 1) / 2) * space;
      // In a narrow column, move the node left to make space for the details on its right.
      const shift = Math.max(0, radius + 160 - space / 2);
      const place = side === "right" ? { x: x - shift, space: 140 } : { x, space: space - 4 };
      places.set(node, { ...place, y, side });
    });
  };
  const beside = width / upper.length >= 2 * radius + 200;
  // In a narrow column, a line of state wraps.
  const wraps = width / lower.length < 30 * text.width ? 1 : 0;
  // The reserved lines keep the picture still, but state that needs more must not be cut off.
  const needed = (row: FrameNode[]): number => {
    const fits = Math.floor((width / row.length - 4) / text.width);
    const linesOf = (node: FrameNode) =>
      node.rows?.flatMap((r) => wrap(r.text, fits)).length ?? 0;
    return Math.max(0, ...row.map(linesOf));
  };
  const above = 1 + Math.max(2, needed(upper)) + gaugeLines(cluster, upper);
  const below = Math.max((cluster.rows ?? 0) + wraps, needed(lower)) + gaugeLines(cluster, lower);
  const top = radius + (beside ? 22 : above * text.height + 12);
  const bottom = height - radius - detailsHeight(m, below) - 14;
  put(upper, top, beside ? "right" : "above");
  put(lower, upper.length ? bottom : (bottom + radius) / 2, "below");
  return places;
}

/** The point at a fraction of the way from the rim of one node to the rim of another. */
export function along(g: Geometry, from: number, to: number, fraction: number): Point {
  const [a, b] = [g.places[from]!, g.places[to]!];
  const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
  const rim = Math.min((g.radius + 8) / length, 0.45);
  const part = rim + (1 - 2 * rim) * fraction;
  return { x: a.x + (b.x - a.x) * part, y: a.y + (b.y - a.y) * part };
}

/** Returns where a message is drawn. With reduced motion, it stays at a fixed point on its link. */
export function messagePoint(g: Geometry, message: FrameMessage, reducedMotion: boolean): Point {
  return along(g, message.from, message.to, fractionOf(message, reducedMotion));
}

function fractionOf(message: FrameMessage, reducedMotion: boolean): number {
  if (!reducedMotion) return message.position / WHOLE;
  return message.doomed ? 0.42 : 0.6;
}

export function pillSize(g: Geometry, label: string): Size {
  return g.compact
    ? { width: label.length * 6.1 + 12, height: 18 }
    : { width: label.length * 7.6 + 20, height: 26 };
}

/** The positions along a link, as fractions, at which a message may be drawn while paused. */
const STOPS = Array.from({ length: 19 }, (_, i) => 0.05 + i * 0.05);

/** Returns the points of a message's link at which it may rest, the middle ones first. */
export function stopsOf(g: Geometry, { from, to }: FrameMessage): Point[] {
  const fromMiddle = (fraction: number) => Math.abs(fraction - 0.5);
  return STOPS.toSorted((a, b) => fromMiddle(a) - fromMiddle(b)).map((f) =>
    along(g, from, to, f),
  );
}

/**
 * Places the messages of a paused run so that each can be read and clicked. Each message moves
 * along its link to the point where it overlaps least with the obstacles and with the messages
 * already placed. A message never covers a `reserved` box, and is left out if it would have to.
 */
export function spread(
  g: Geometry,
  messages: FrameMessage[],
  obstacles: Box[],
  reserved: Box[],
  reducedMotion = false,
): Map<FrameMessage, Point> {
  const taken = [...obstacles, ...reserved];
  const points = new Map<FrameMessage, Box>();
  for (const message of messages) {
    const size = pillSize(g, message.label);
    const wanted = clamp(fractionOf(message, reducedMotion), 0.3, 0.7);
    const candidates = STOPS.flatMap((fraction) => {
      const { x, y } = along(g, message.from, message.to, fraction);
      const inside = clamp(x, size.width / 2, g.width - size.width / 2);
      // Also try positions above and below the link. They cost more, so they win only if they avoid
      // an overlap.
      return [0, -1, 1, -2, 2].map((lane) => {
        const shifted = clamp(
          y + lane * (size.height + 2),
          size.height / 2,
          g.height - size.height / 2,
        );
        const box = { x: inside, y: shifted, width: size.width, height: size.height };
        return {
          box,
          cost:
            covered(box, taken) +
            9 * covered(box, reserved) +
            30 * Math.abs(lane) +
            Math.abs(fraction - wanted),
        };
      });
    });
    const best = candidates.reduce((best, next) => (next.cost < best.cost ? next : best)).box;
    taken.push(best);
    points.set(message, best);
  }
  // In a crowd there is no free place to look for.
  if (messages.length <= 12) moveApart(g, [...points.values()], taken);
  return new Map(
    [...points].filter(([, box]) => covered(box, reserved) <= TOUCHING * box.height),
  );
}

/** Boxes that overlap by this many pixels only touch, because `overlap` adds a margin. */
const TOUCHING = 2;

/** Moves the messages that still cover something off their links. */
function moveApart(g: Geometry, boxes: Box[], taken: Box[]): void {
  // If its link is full, a message leaves it, and its trail shows where it belongs. Short moves
  // come first, because they often make room for a neighbor.
  for (const reluctance of [6, 2, 0.3]) {
    for (const box of boxes.toReversed()) {
      const others = taken.filter((other) => other !== box);
      if (covered(box, others) > 4 * box.height)
        Object.assign(box, freePlace(g, box, others, reluctance));
    }
  }
}

/**
 * Moves a box to a nearby place in the picture where it covers little. Moving it by a pixel is as
 * bad as covering `reluctance` square pixels.
 */
export function freePlace(g: Geometry, wanted: Box, taken: Box[], reluctance = 0.01): Box {
  const { width, height } = wanted;
  const [steps, margin] = [20, g.compact ? 3 : 14];
  let best = { box: wanted, cost: Infinity };
  for (let column = 0; column <= steps; column++) {
    for (let row = 0; row <= 2 * steps; row++) {
      const x = margin + width / 2 + ((g.width - width - 2 * margin) * column) / steps;
      const y = margin + height / 2 + ((g.height - height - 2 * margin) * row) / (2 * steps);
      const box = { x, y, width, height };
      const cost = covered(box, taken) + reluctance * Math.hypot(x - wanted.x, y - wanted.y);
      if (cost < best.cost) best = { box, cost };
    }
  }
  return best.box;
}

/** Returns how much of the other boxes a box covers. */
export function covered(box: Box, others: Box[]): number {
  return others.reduce((sum, other) => sum + overlap(box, other), 0);
}

/** Returns the area in which two boxes overlap, with a small margin. */
function overlap(a: Box, b: Box): number {
  const across = (a.width + b.width) / 2 + 2 - Math.abs(a.x - b.x);
  const down = (a.height + b.height) / 2 + 2 - Math.abs(a.y - b.y);
  return Math.max(0, across) * Math.max(0, down);
}
