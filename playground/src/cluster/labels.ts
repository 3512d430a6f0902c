// Decides which messages get a label, and where the labels and the dots are drawn.

import { type FrameMessage, WHOLE } from "../engine/frame";
import {
  along,
  type Box,
  covered,
  freePlace,
  type Geometry,
  messagePoint,
  type Point,
  pillSize,
  spread,
  stopsOf,
} from "./geometry";

export interface LabelOptions {
  /** Whether the view steps from state to state, for people who prefer reduced motion. */
  reducedMotion: boolean;
  /** Whether the messages stand still. They are then spread out so that they do not overlap. */
  resting?: boolean;
  /** The id of a highlighted message. */
  selected: number | undefined;
  /** The ids of the messages under the pointer or the focus. Their dots get a label too. */
  pointed?: number[];
}

/** The boxes of the nodes and their details, and those of the cards, which no label may cover. */
export interface Obstacles {
  taken: Box[];
  reserved: Box[];
}

type Points = Map<FrameMessage, Point>;

export interface Placement {
  /** In the order in which they are drawn. */
  labels: Points;
  dots: Points;
  /** The labels of the dots that the user points at. */
  peeks: Points;
}

/** The width and the height of the area in which a dot can be clicked. */
export const DOT_TARGET = 18;

export function placeMessages(
  g: Geometry,
  messages: FrameMessage[],
  obstacles: Obstacles,
  options: LabelOptions,
): Placement {
  const { reducedMotion, resting, selected, pointed = [] } = options;
  // The highlighted message comes last, so that no other covers it.
  const wanted = messages
    .filter((m) => !m.faint || m.id === selected)
    .sort((a, b) => Number(a.id === selected) - Number(b.id === selected));
  const flying = wanted.filter((m) => !m.lost).reverse();
  const givesWay = (m: FrameMessage) => m.older && m.id !== selected;
  const first = flying.filter((m) => !givesWay(m));

  // A message that finds no place beside the cards becomes a dot, rather than cover one.
  const placed: Points = resting
    ? spread(g, first, obstacles.taken, obstacles.reserved, reducedMotion)
    : new Map(first.map((m) => [m, messagePoint(g, m, reducedMotion)]));
  const boxOf = (m: FrameMessage, point: Point): Box => ({ ...point, ...pillSize(g, m.label) });
  const labelBoxes = () => [...placed].map(([m, point]) => boxOf(m, point));
  const everything = () => [...obstacles.taken, ...obstacles.reserved, ...labelBoxes()];

  // An older label never leaves its link. It stays only where it covers nothing.
  for (const m of flying.filter(givesWay)) {
    const places = resting ? stopsOf(g, m) : [messagePoint(g, m, reducedMotion)];
    const others = resting ? everything() : labelBoxes();
    const free = places.find((point) => isFree(g, boxOf(m, point), others));
    if (free) placed.set(m, free);
  }

  // A running cluster can have more messages near a server than there is space for labels.
  const crowdedOut: Points = g.detailed ? new Map() : removeCovered(placed, boxOf);

  const labelled = wanted.filter((m) => m.lost || placed.has(m));
  const dotted = messages.filter((m) => !labelled.includes(m));
  const asked = resting ? dotted.filter((m) => pointed.includes(m.id) && !m.lost) : [];
  const dots: Points = new Map([
    ...placeDots(g, dotted, resting ? everything() : []),
    ...crowdedOut,
  ]);
  const beside = [...everything(), ...[...dots.values()].map(dotBox)];
  return {
    labels: new Map(labelled.map((m) => [m, placed.get(m) ?? messagePoint(g, m, reducedMotion)])),
    dots,
    peeks: new Map(asked.map((m) => [m, peekPlace(g, m, dots.get(m)!, beside)])),
  };
}

/** Labels may touch by this many pixels, and stay legible. */
const LEEWAY = 8;

/** Removes each label that overlaps an earlier one, and returns the removed ones. */
function removeCovered(labels: Points, boxOf: (m: FrameMessage, point: Point) => Box): Points {
  const kept: Box[] = [];
  const removed: Points = new Map();
  for (const [m, point] of labels) {
    const box = boxOf(m, point);
    const text = { ...box, width: box.width - LEEWAY, height: box.height - LEEWAY };
    if (covered(text, kept) === 0) kept.push(box);
    else removed.set(m, point);
  }
  for (const m of removed.keys()) labels.delete(m);
  return removed;
}

function isFree(g: Geometry, box: Box, others: Box[]): boolean {
  const isInside = box.x >= box.width / 2 && box.x <= g.width - box.width / 2;
  return isInside && covered(box, others) === 0;
}

function dotBox(point: Point): Box {
  return { ...point, width: DOT_TARGET, height: DOT_TARGET };
}

/** A dot stays short of the middle of its link, to keep clear of replies, unless it is hidden there. */
function placeDots(g: Geometry, messages: FrameMessage[], obstacles: Box[]): Points {
  const taken = [...obstacles];
  const dots: Points = new Map();
  for (const m of messages) {
    const usual = along(g, m.from, m.to, (m.position / WHOLE) * (0.4 + 0.08 * (m.id % 7)));
    const places = m.older && obstacles.length ? [usual, ...stopsOf(g, m)] : [usual];
    const point = leastCovering(places.map(dotBox), taken);
    dots.set(m, point);
    taken.push(point);
  }
  return dots;
}

/** Places the label of a dot next to it, and adds it to `taken`. No other label moves for it. */
function peekPlace(g: Geometry, m: FrameMessage, dot: Point, taken: Box[]): Point {
  const size = pillSize(g, m.label);
  const box = freePlace(g, { ...dot, ...size }, taken, 1);
  taken.push(box);
  return box;
}

/** Returns the first of the boxes that cover the least. */
function leastCovering(boxes: Box[], taken: Box[]): Box {
  return boxes.reduce((best, next) =>
    covered(next, taken) < covered(best, taken) ? next : best,
  );
}
