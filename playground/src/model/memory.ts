// Finds the ballots of a node, and the message that it reacts to.

import { Kind, Note } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import type { Trace } from "./trace";

const deliveries = new EventIndex((t, i) =>
  t.kind(i) === Kind.Deliver ? `${t.node(i)} ${t.ballot(i)}` : undefined,
);

/** Returns the delivery to which event i reacts, or -1 if it reacts to something else. */
export function deliveryBehind(trace: Trace, i: number): number {
  const cause = i < 0 ? -1 : trace.cause(i);
  if (cause < 0) return -1;
  if (trace.kind(cause) === Kind.Deliver) return cause;
  // A reply that has waited for a slow disk has the sync as its cause.
  if (trace.kind(cause) !== Kind.Sync) return -1;
  return deliveries.find(trace, `${trace.node(i)} ${trace.ballot(i)}`, i).at(-1) ?? -1;
}

export const roundsOf = new EventIndex((t, i) =>
  t.kind(i) === Kind.Note && t.note(i) === Note.Round ? t.node(i) : undefined,
);
