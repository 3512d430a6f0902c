// In a scenario that delivers each message explicitly, a step delivers even a message that is held.
// Delaying the message therefore also means taking it out of that step.

import type { Core } from "../engine/core";
import { Deed, Kind } from "../engine/core.gen";
import { endOfStep, messageEvents, startOfStep } from "../model/navigation";
import { joinDeliveries } from "../model/script-edits";
import type { RunState } from "../state/run";

/** Returns the run's text without the delivery of a message, if a step delivers it. */
export async function withoutDelivery(
  { text, trace }: RunState,
  core: Core,
  message: number,
): Promise<string> {
  const { ended } = messageEvents(trace, message);
  if (ended < 0) return text;
  const [lines, at] = [text.split("\n"), trace.line(ended) - 1];
  const prefix = /^((?:at event \d+ )?(?:try )?)deliver (?!every )/.exec(lines[at] ?? "")?.[1];
  if (prefix === undefined) return text;
  const others: Promise<string>[] = [];
  for (let i = startOfStep(trace, ended), last = endOfStep(trace, ended); i <= last; i++) {
    const arrives = trace.kind(i) === Kind.Deliver || trace.kind(i) === Kind.Lose;
    // A node receives its own messages without a step.
    if (arrives && trace.message(i) !== message && trace.from(i) !== trace.to(i))
      others.push(core.statement(Deed.Deliver, i - 1, trace.message(i)));
  }
  const steps = joinDeliveries((await Promise.all(others)).filter(Boolean));
  return lines.toSpliced(at, 1, ...steps.map((step) => prefix + step)).join("\n");
}
