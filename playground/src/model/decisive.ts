import type { Describe } from "../engine/abi";
import { Kind, NO_NODE } from "../engine/core.gen";
import type { Trace } from "./trace";

/**
 * Returns the decisive moment of a lesson's run. That is the scenario's first `note` line after
 * `open here`, or else the end of the run.
 */
export function decisivePosition(trace: Trace, describe: Describe): number {
  for (let i = describe.openAt + 1; i < trace.count; i++)
    if (trace.kind(i) === Kind.Note && trace.node(i) === NO_NODE && trace.line(i)) return i + 1;
  return trace.count;
}
