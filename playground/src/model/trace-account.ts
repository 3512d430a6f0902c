// The account that `synod trace` has stored in a trace. The page only lists it. The format is
// defined in native/internal/flight/notes.go.

import { Kind, NO_NODE } from "../engine/core.gen";
import type { Trace } from "./trace";

export interface AccountLine {
  event: number;
  /** The time of day, or "" in a remark about the whole trace. */
  clock: string;
  text: string;
  beginsIncident: boolean;
}

const MARKS = ["account-remark", "account-line", "account-incident"];
const TIMED = /^(\S+) {2}(.*)/s;
const ABRIDGED = "abridged: the file has more";

const accounts = new WeakMap<Trace, { count: number; lines: AccountLine[] }>();

function isRemark(trace: Trace, i: number): boolean {
  return trace.kind(i) === Kind.Note && trace.node(i) === NO_NODE;
}

/** Returns the lines of a trace's account. A trace that a browser has merged has none. */
export function accountOf(trace: Trace): AccountLine[] {
  const known = accounts.get(trace);
  if (known?.count === trace.count) return known.lines;

  const lines: AccountLine[] = [];
  for (let event = 0; event < trace.count; event++) {
    const mark = isRemark(trace, event) ? MARKS.indexOf(trace.value(event)) : -1;
    if (mark < 0) continue;
    const note = trace.note(event);
    const [, clock = "", text = note] = (mark > 0 && TIMED.exec(note)) || [];
    lines.push({ event, clock, text, beginsIncident: mark === 2 });
  }
  accounts.set(trace, { count: trace.count, lines });
  return lines;
}

/** Returns the position at which a line has come true. Its note precedes the events of its moment. */
export function positionOf(trace: Trace, { event }: AccountLine): number {
  let position = event + 1;
  const isOfThisMoment = (i: number) => trace.at(i) === trace.at(event) && !isRemark(trace, i);
  while (position < trace.count && isOfThisMoment(position)) position++;
  return position;
}

/** A trace opens at its last incident, or else at its end. */
export function openingOf(trace: Trace): number {
  const incidents = accountOf(trace).filter((line) => line.beginsIncident);
  return incidents.length ? positionOf(trace, incidents.at(-1)!) : trace.count;
}

export function isAbridged(trace: Trace): boolean {
  const last = trace.count - 1;
  return last >= 0 && isRemark(trace, last) && trace.note(last) === ABRIDGED;
}

/** Counts the events of a trace as the commands do, without the notes about the trace itself. */
export function countEvents(trace: Trace): number {
  return trace.count - accountOf(trace).length - Number(isAbridged(trace));
}
