// The sentence about the size of a trace, which its page, its heading and its saved file share.

import type { App } from "../app";
import { time } from "../model/narration";
import { countEvents, countNodes, isAbridged } from "../model/trace-account";

/** Says how much a trace from a file or a link holds. */
export function extentOf(app: Pick<App, "run">): string {
  const { trace, describe } = app.run.state;
  const { skipped = 0, nodes = [] } = describe ?? {};
  const events = countEvents(trace);
  const recorded = countNodes(trace, nodes.length);
  const span = events ? time(trace.at(trace.count - 1) - trace.at(0)) : "";
  return [
    events
      ? `${several(events, "event")} from ${several(recorded, "node")} over ${span}.`
      : "There are no events to draw.",
    isAbridged(trace) ? "The sender's file has more." : "",
    skipped ? `${several(skipped, "line")} could not be read.` : "",
  ]
    .filter(Boolean)
    .join(" ");
}

export function several(n: number, noun: string): string {
  return `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
}
