// Reads the timeline that `synod trace` has stored in a trace. Package timeline, in
// native/internal/timeline, defines the format and its limits.

import type { Trace } from "../model/trace";
import { accountOf } from "../model/trace-account";

/** The finished layout of an incident. Its times are milliseconds since the trace's time 0. */
export interface Timeline {
  /** The time 0, in milliseconds since 1970. */
  start: number;
  length: number;
  ticks: Tick[];
  lanes: Lane[];
}

export interface Tick {
  at: number;
  label: string;
}

export interface Lane {
  name: string;
  /** The first row is the state of the lane's subject. The others are empty between their bands. */
  rows: Row[];
}

export interface Row {
  /** A later band is drawn over an earlier one. */
  bands: Band[];
  captions: Caption[];
}

export interface Band {
  kind: string;
  from: number;
  to: number;
  /** The number of spans in a merged band, and otherwise 0. */
  count: number;
  label: string;
}

export interface Caption {
  /** It is "" in a remark about the lane. */
  kind: string;
  text: string;
}

/** A trace has a timeline, or a sentence about why it cannot be drawn, or neither. */
export interface StoredTimeline {
  timeline?: Timeline;
  problem?: string;
}

const VERSION = 1;
const MAX_BANDS = 400;
const MAX_ROWS = 200;
const MAX_TICKS = 12;
const MAX_BYTES = 64 << 10;
const MAX_TIME = 2 ** 43;

const DAMAGED = "The timeline of this trace is damaged, so it is not shown.";
const OTHER_VERSION = "This version of Synod cannot draw the timeline of this trace.";

const timelines = new WeakMap<Trace, StoredTimeline>();

/** Returns the timeline of a trace. A trace of release 0.11 or earlier has none. */
export function timelineOf(trace: Trace): StoredTimeline {
  const first = accountOf(trace)[0];
  if (!first) return {};
  if (!timelines.has(trace)) timelines.set(trace, parseTimeline(trace.vValue(first.event)));
  return timelines.get(trace)!;
}

/** Reads the field "vvalue" of an account's first note, which may come from anybody's link. */
export function parseTimeline(json: string): StoredTimeline {
  if (!json) return {};
  if (new TextEncoder().encode(json).length > MAX_BYTES) return { problem: DAMAGED };
  try {
    const stored = fields(JSON.parse(json));
    if (stored.version !== VERSION) return { problem: OTHER_VERSION };
    return { timeline: readTimeline(stored) };
  } catch {
    return { problem: DAMAGED };
  }
}

function readTimeline(stored: Fields): Timeline {
  const start = integer(stored.start, 0, MAX_TIME);
  const length = integer(stored.length, 1, MAX_TIME);
  const ticks = list(stored.ticks).map((tick) => ({
    at: integer(tick.at, 0, length),
    label: text(tick.label),
  }));
  const lanes = list(stored.lanes).map((lane) => ({
    name: text(lane.name),
    rows: list(lane.rows).map((row) => readRow(row, length)),
  }));

  const rows = lanes.flatMap((lane) => lane.rows);
  check(lanes.every((lane) => lane.rows.length > 0));
  check(rows.length > 0 && rows.length <= MAX_ROWS);
  check(rows.flatMap((row) => row.bands).length <= MAX_BANDS);
  check(ticks.length <= MAX_TICKS);
  return { start, length, ticks, lanes };
}

function readRow(stored: Fields, length: number): Row {
  const bands = list(stored.bands).map((band) => {
    const from = integer(band.from, 0, length);
    return {
      kind: text(band.kind),
      from,
      to: integer(band.to, from, length),
      count: integer(band.count, -Infinity, Infinity),
      label: text(band.label),
    };
  });
  const captions = list(stored.captions).map((caption) => ({
    kind: text(caption.kind),
    text: text(caption.text),
  }));
  return { bands, captions };
}

// As in Go, each of the following readers takes a missing value or null for its type's zero value.

type Fields = Record<string, unknown>;

function fields(stored: unknown): Fields {
  const value = stored ?? {};
  check(typeof value === "object" && !Array.isArray(value));
  return value as Fields;
}

function list(stored: unknown): Fields[] {
  const value = stored ?? [];
  check(Array.isArray(value));
  return value.map(fields);
}

function text(stored: unknown): string {
  const value = stored ?? "";
  check(typeof value === "string");
  return value;
}

function integer(stored: unknown, least: number, most: number): number {
  const value = stored ?? 0;
  check(typeof value === "number" && Number.isInteger(value));
  check(value >= least && value <= most);
  return value;
}

function check(isValid: boolean): asserts isValid {
  if (!isValid) throw new Error("invalid timeline");
}
