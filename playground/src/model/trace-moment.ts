// Finds the messages of a moment that was chosen on a timeline or in an account. A trace holds no
// heartbeats, and a link holds only an excerpt, so many moments have none.

import { Kind } from "../engine/core.gen";
import type { Trace } from "./trace";
import { type AccountLine, accountOf, isAbridged, positionOf } from "./trace-account";

/** What a trace holds about one moment. Its times are microseconds. */
export interface Messages {
  /** The position that shows the moment's messages. It is undefined if there are none. */
  position?: number;
  /** The events that belong to the moment. The diagram fades all others. */
  events?: ReadonlySet<number>;
  /** The closest event of any message, and how much later than the moment it is. */
  nearest?: { event: number; delay: number };
}

/** A moment that the reader has chosen. */
export interface ChosenMoment extends Messages {
  title: string;
  /** The line of the account that was selected, or undefined for a band. */
  line: AccountLine | undefined;
}

/** The account gives its times in tenths of a second, so closer events are simultaneous in it. */
const SAME_TIME_US = 100_000;
/** This includes the election that follows a silence, which begins after a little over a second. */
const REACTION_US = 2_000_000;

const ABRIDGED_AWAY =
  "This trace was abridged, and holds no messages of that moment. The sender's file may have some.";
const NOT_RECORDED =
  "No messages were recorded at that moment, except perhaps heartbeats, which a trace leaves out.";

function isMessage(trace: Trace, i: number): boolean {
  const kind = trace.kind(i);
  return kind === Kind.Send || kind === Kind.Deliver || kind === Kind.Lose;
}

/** Returns the event of a message that is closest to a time, and the earliest of several. */
function closestMessage(trace: Trace, at: number): number | undefined {
  let best: number | undefined;
  let least = Infinity;
  for (let i = 0; i < trace.count; i++) {
    const distance = Math.abs(trace.at(i) - at);
    if (distance >= least || !isMessage(trace, i)) continue;
    best = i;
    least = distance;
  }
  return best;
}

/** Looks for the messages at a time in microseconds, which may be that of a line. */
export function messagesAt(trace: Trace, at: number, chosen?: AccountLine): Messages {
  const event = closestMessage(trace, at);
  if (event === undefined) return {};
  const nearest = { event, delay: trace.at(event) - at };

  // A timeline counts whole milliseconds.
  const isAtMoment = (line: AccountLine): boolean =>
    line.clock !== "" && Math.abs(trace.at(line.event) - at) < 1000;
  const line = chosen ?? accountOf(trace).find(isAtMoment);

  // In an excerpt, a gap may stand for thousands of messages. Only those around a line are kept.
  const reach = isAbridged(trace) && !line ? SAME_TIME_US : REACTION_US;
  if (Math.abs(nearest.delay) > reach) return { nearest };

  const events = new Set<number>();
  for (let i = 0; i < trace.count; i++)
    if (Math.abs(trace.at(i) - at) <= REACTION_US) events.add(i);

  const position = line ? positionOf(trace, line) : event + 1;
  // The diagram only hints at what follows the playhead, so one of the messages must precede it.
  const first = [...events].find((i) => isMessage(trace, i))!;
  return { nearest, events, position: Math.max(position, afterArrival(trace, first, events)) };
}

/** Returns the position after the message of an event has ended, if it does so among these events. */
function afterArrival(trace: Trace, event: number, events: Set<number>): number {
  if (trace.kind(event) !== Kind.Send) return event + 1;
  const end = [...events].find((i) => isMessage(trace, i) && trace.cause(i) === event);
  return (end ?? event) + 1;
}

/** Says what the diagram cannot show about a moment, or returns "" if nothing is missing. */
export function remarkAbout(trace: Trace, { position, nearest }: Messages): string {
  if (position === undefined) return isAbridged(trace) ? ABRIDGED_AWAY : NOT_RECORDED;

  const remarks: string[] = [];
  if (isAbridged(trace))
    remarks.push("This trace was abridged, so some messages may be missing.");
  if (nearest && Math.abs(nearest.delay) > SAME_TIME_US)
    remarks.push(`The nearest message is ${describeDelay(nearest.delay)}.`);
  return remarks.join(" ");
}

/** Describes a delay in microseconds, as in "0.8 s later". */
export function describeDelay(delay: number): string {
  const seconds = Math.abs(delay) / 1e6;
  const amount = seconds < 120 ? `${seconds.toFixed(1)} s` : `${Math.round(seconds / 60)} min`;
  return `${amount} ${delay < 0 ? "earlier" : "later"}`;
}
