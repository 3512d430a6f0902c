// Stepping through a trace. A position is the number of events that have happened, from 0 to count.
// The current event is the one at index position - 1.

import { Kind, Note } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import { Steps } from "./steps";
import type { Trace } from "./trace";

export type Unit = "event" | "message" | "node" | "line";

/**
 * Moves forward or backward by one event, message or scenario line, as `unit` says, and returns the
 * new position. It skips hidden events. For the unit "node", it stops only at events of `node`.
 */
export function move(
  trace: Trace,
  position: number,
  by: 1 | -1,
  unit: Unit,
  node = -1,
  steps = new Steps(undefined, trace.count),
): number {
  const seek = (wanted: (i: number) => boolean): number => {
    let i = by > 0 ? position : position - 2;
    for (; i >= 0 && i < trace.count; i += by) if (wanted(i) && steps.stopsAfter(i)) return i + 1;
    return by > 0 ? trace.count : 0;
  };
  switch (unit) {
    case "event":
      return seek(() => true);
    case "message":
      return seek((i) => arrives(trace, i));
    case "node":
      return seek((i) => node < 0 || trace.node(i) === node);
    case "line":
      return by > 0 ? nextLine(trace, position, steps) : previousLine(trace, position, steps);
  }
}

function arrives(trace: Trace, i: number): boolean {
  const kind = trace.kind(i);
  return kind === Kind.Deliver || kind === Kind.Lose;
}

/** Returns the position just before the next scenario line takes effect. */
function nextLine(trace: Trace, position: number, steps: Steps): number {
  for (let i = position + 1; i < trace.count; i++)
    if (begins(trace, i) && steps.snap(i) > position) return steps.snap(i);
  return trace.count;
}

function previousLine(trace: Trace, position: number, steps: Steps): number {
  for (let i = position - 1; i > 0; i--)
    if (begins(trace, i) && steps.snap(i) < position) return steps.snap(i);
  return 0;
}

function begins(trace: Trace, i: number): boolean {
  const line = trace.line(i);
  return line !== 0 && (i === 0 || trace.line(i - 1) !== line);
}

/** Returns the number of the scenario line that led to the current event, or 0. */
export function lineAt(trace: Trace, position: number): number {
  for (let i = position - 1; i >= 0; i--) if (trace.line(i) !== 0) return trace.line(i);
  return 0;
}

/** Whether event i belongs to the same step as the event before it. */
function continuesStep(trace: Trace, i: number): boolean {
  if (i <= 0 || i >= trace.count) return false;
  if (trace.kind(i) === Kind.Violation) return true;
  let before = i - 1;
  while (before > 0 && trace.kind(before) === Kind.Violation) before--;
  if (trace.at(i) !== trace.at(before) || trace.line(i) !== trace.line(before)) return false;
  if (trace.line(i)) return true;
  // The protocol caused both events, so they belong together if they react to the same input.
  const cause = trace.cause(i);
  return cause >= 0 && !arrives(trace, i) && [before, trace.cause(before)].includes(cause);
}

/**
 * Returns the first event of the step that contains event i. A step is everything that happens at
 * once because of one line of the scenario, or one input of a node.
 */
export function startOfStep(trace: Trace, i: number): number {
  while (continuesStep(trace, i)) i--;
  return i;
}

/** Returns the last event of the step that contains event i. */
export function endOfStep(trace: Trace, i: number): number {
  while (continuesStep(trace, i + 1)) i++;
  return i;
}

const byMessage = new EventIndex((trace, i) => trace.message(i) || undefined);

/**
 * Returns the events of one message: its send, and the delivery or loss of each copy. `ended` is
 * the last of these, or -1 if a copy is still in flight.
 */
export function messageEvents(
  trace: Trace,
  message: number,
): { sent: number; ends: number[]; ended: number } {
  let sent = -1;
  let copies = 1;
  const ends: number[] = [];
  for (const i of byMessage.find(trace, message)) {
    const kind = trace.kind(i);
    if (sent < 0 && kind === Kind.Send) sent = i;
    else if (kind === Kind.Duplicate) copies++;
    else if (kind === Kind.Deliver || kind === Kind.Lose) ends.push(i);
  }
  return { sent, ends, ended: ends.length < copies ? -1 : ends.at(-1)! };
}

/** Returns the event that sent the message of event i, even if that event is about a copy. */
export function sendOf(trace: Trace, i: number): number {
  return messageEvents(trace, trace.message(i)).sent;
}

/**
 * Returns the event after which an action on a message takes effect. That is the current event if
 * the message is in flight, and otherwise the event that sent it.
 */
export function eventForAction(sent: number, ended: number, position: number): number {
  return sent < position && (ended < 0 || ended >= position) ? position - 1 : sent;
}

type Condition = "up" | "down" | "paused";

/** Returns the condition into which event i puts its node, if it changes the condition. */
function conditionAfter(trace: Trace, i: number): Condition | undefined {
  const kind = trace.kind(i);
  const note = kind === Kind.Note ? trace.note(i) : "";
  if (kind === Kind.Crash) return "down";
  if (kind === Kind.Restart || note === Note.Resumes) return "up";
  return note === Note.Pauses ? "paused" : undefined;
}

const conditionChanges = new EventIndex((trace, i) => conditionAfter(trace, i) && trace.node(i));

/** Returns whether a node is up, down or paused after `position` events. */
export function condition(trace: Trace, position: number, node: number): Condition {
  const last = conditionChanges.find(trace, node, position).at(-1);
  return last === undefined ? "up" : conditionAfter(trace, last)!;
}

/** Whether nothing has happened in a run, except that its servers have prepared their disks. */
export function isBlank(trace: Trace): boolean {
  for (let i = 0; i < trace.count; i++) if (trace.kind(i) !== Kind.Write) return false;
  return true;
}
