// Decides where the playhead goes when a run arrives, so that a change shows its result at once.

import { Kind } from "../engine/core.gen";
import type { View } from "../engine/link";
import { endOfStep } from "../model/navigation";
import type { Trace } from "../model/trace";
import type { RunState } from "./run";

/** Where to put the playhead. It waits at the position `from` until that place is known. */
export type Landing =
  | { at: number }
  | { at: "open" }
  | { at: "end"; from: number }
  /** After the step of a line that an action has added. */
  | { at: "line"; from: number; line: string }
  /** Where an edit of the text has had an effect, compared with the run before it. */
  | { at: "edit"; from: number; before: Trace };

/** How to show a run. After a reload, `landing` can take the place of an unknown position. */
export interface Opening extends View {
  landing?: Landing;
}

/** Returns the position that `landing` refers to, or -1 if it is not known yet. */
export function landingPosition(run: RunState, landing: Landing, ended: boolean): number {
  const { trace } = run;
  const complete = ended || run.searching !== undefined;
  switch (landing.at) {
    case "open":
      return complete ? openingPosition(run) : -1;
    case "end":
      return complete ? trace.count : -1;
    case "edit":
      return complete ? afterEdit(landing.before, trace, landing.from) : -1;
    case "line": {
      const first = firstEventOf(run, landing.line, landing.from);
      if (first < 0) return complete ? landing.from : -1;
      const position = endOfStep(trace, first) + 1;
      return complete || position < trace.count ? position : -1;
    }
    default:
      return landing.at;
  }
}

/** Returns the first event that a line of the text causes at or after event `from`, or -1. */
export function firstEventOf({ trace, text }: RunState, line: string, from: number): number {
  const number = text.split("\n").lastIndexOf(line) + 1;
  for (let i = from; number && i < trace.count; i++) if (trace.line(i) === number) return i;
  return -1;
}

const COMPARED = ["kind", "node", "to", "at", "ballot", "value", "note"] as const;

function afterEdit(before: Trace, after: Trace, position: number): number {
  const shorter = Math.min(before.count, after.count);
  let same = 0;
  while (same < shorter && COMPARED.every((field) => before[field](same) === after[field](same)))
    same++;
  if (same === before.count && same === after.count) return position;
  // Steps were added or removed at the end, or the user was looking at how the run ends.
  if (same === shorter || position >= before.count) return after.count;
  return Math.max(position, endOfStep(after, same) + 1);
}

/** A run opens at its `open here` line, or else at its first violation, or else at its end. */
function openingPosition(run: RunState): number {
  const opens = run.describe?.openAt ?? -1;
  const event = opens >= 0 ? opens : firstViolation(run);
  return event >= 0 ? event + 1 : run.trace.count;
}

/** Returns the first event at which a property is violated, or -1. */
function firstViolation({ verdict, trace }: RunState): number {
  if (!verdict) {
    let i = 0;
    while (i < trace.count && trace.kind(i) !== Kind.Violation) i++;
    return i < trace.count ? trace.cause(i) : -1;
  }
  const checks = verdict.checks;
  const events = checks.filter((c) => c.status === "breaks" && c.event >= 0).map((c) => c.event);
  return events.length ? Math.min(...events) : -1;
}
