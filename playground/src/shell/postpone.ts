// In a scenario that delivers each message explicitly, a step delivers even a message that is held.
// Delaying the message therefore also means taking it out of that step.

import type { Core } from "../engine/core";
import { Deed, Kind } from "../engine/core.gen";
import { edited, isMove, type Statement, statementsOf } from "../engine/statements";
import { endOfStep, messageEvents, startOfStep } from "../model/navigation";
import { joinDeliveries } from "../model/script-edits";
import type { Trace } from "../model/trace";
import type { RunState } from "../state/run";

/** Returns the run's text without the delivery of a message, if a step delivers it. */
export async function withoutDelivery(
  { text, trace }: RunState,
  core: Core,
  message: number,
): Promise<string> {
  const { ended } = messageEvents(trace, message);
  if (ended < 0) return text;
  const step = statementsOf(text)[trace.line(ended) - 1];
  const steps =
    step && (await narrowedStep(step, trace, core, ended, (i) => trace.message(i) !== message));
  return edited(text, (s) => (s.line === step?.line ? steps : undefined));
}

/**
 * Rewrites the `deliver` line that caused an event, so that it causes only the arrivals which
 * `keeps` selects. It returns undefined for any other line.
 */
export async function narrowedStep(
  step: Statement,
  trace: Trace,
  core: Pick<Core, "statement">,
  event: number,
  keeps: (arrival: number) => boolean,
): Promise<string[] | undefined> {
  const isDelivery = step.keyword === "deliver" && step.variant !== "every";
  if (!isDelivery || (step.when && !isMove(step))) return undefined;
  const prefix = [step.prefix, step.isOptional && "try"].filter(Boolean);
  const kept: Promise<string>[] = [];
  for (let i = startOfStep(trace, event), last = endOfStep(trace, event); i <= last; i++) {
    const arrives = trace.kind(i) === Kind.Deliver || trace.kind(i) === Kind.Lose;
    // A node receives its own messages without a step.
    if (arrives && keeps(i) && trace.from(i) !== trace.to(i))
      kept.push(core.statement(Deed.Deliver, i - 1, trace.message(i)));
  }
  return joinDeliveries((await Promise.all(kept)).filter(Boolean)).map((line) =>
    [...prefix, line].join(" "),
  );
}
