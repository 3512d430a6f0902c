// The account that `synod trace` has stored in a trace. The page only lists it. The format is
// defined in native/internal/flight/notes.go.

import { Kind, NO_NODE, Note } from "../engine/core.gen";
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
/** The account gives its times in tenths of a second. */
const CLOCK_STEP_US = 100_000;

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

export function hasAccount(trace: Trace): boolean {
  return accountOf(trace).length > 0;
}

/** Returns the position at which a line has come true. Its note precedes the events of its moment. */
export function positionOf(trace: Trace, { event }: AccountLine): number {
  const isOfThisMoment = (i: number): boolean => {
    const delay = trace.at(i) - trace.at(event);
    // One line covers several nodes that end or start together, though never in one microsecond.
    const isOutage = trace.kind(i) === Kind.Crash || trace.kind(i) === Kind.Restart;
    if (isOutage && trace.kind(i) === trace.kind(i - 1)) return delay < CLOCK_STEP_US;
    return delay === 0 && !isRemark(trace, i);
  };
  let position = event + 1;
  while (position < trace.count && isOfThisMoment(position)) position++;
  return position;
}

/** Returns the line that has come true at exactly this position, if there is one. */
export function lineAt(trace: Trace, position: number): AccountLine | undefined {
  return accountOf(trace).find((line) =>
    line.clock ? positionOf(trace, line) === position : line.event === position - 1,
  );
}

/** A trace opens at its last incident, or else at its end. */
export function openingOf(trace: Trace): number {
  const incidents = accountOf(trace).filter((line) => line.beginsIncident);
  return incidents.length ? positionOf(trace, incidents.at(-1)!) : trace.count;
}

/** Replaces the backticks around a command with quotation marks, for use in plain text. */
export function withQuotes(text: string): string {
  return text.replace(/`([^`]+)`/g, "“$1”");
}

export function isAbridged(trace: Trace): boolean {
  const last = trace.count - 1;
  return last >= 0 && isRemark(trace, last) && trace.note(last) === Note.Abridged;
}

/** Counts the nodes that have events. Others may only be the receivers of messages. */
export function countNodes(trace: Trace, all: number): number {
  const nodes = new Set([NO_NODE]);
  for (let i = 0; i < trace.count && nodes.size <= all; i++) nodes.add(trace.node(i));
  return nodes.size - 1;
}

/** Counts the events of a trace as the commands do, without the notes about the trace itself. */
export function countEvents(trace: Trace): number {
  return trace.count - accountOf(trace).length - Number(isAbridged(trace));
}
