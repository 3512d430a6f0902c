// Describes a broadcast, or the equal replies to one, in a single caption.

import { Kind } from "../engine/core.gen";
import type { Narrator } from "./narration";
import { startOfStep } from "./navigation";
import { listOf } from "./reasons";

/** Describes a send or a delivery with the equal ones before it in its step, or returns "". */
export function broadcastAt(narrator: Narrator, i: number): string {
  const { trace } = narrator;
  const kind = trace.kind(i);
  if (kind !== Kind.Send && kind !== Kind.Deliver) return "";
  const label = narrator.label(i);
  const subjects = new Set<string>();
  const peers = new Set<string>();
  for (let event = startOfStep(trace, i); event <= i; event++) {
    if (trace.kind(event) !== kind || narrator.label(event) !== label) continue;
    subjects.add(narrator.title(trace.node(event)));
    peers.add(narrator.node(kind === Kind.Send ? trace.to(event) : trace.from(event)));
  }
  // With several nodes at both ends, one sentence cannot say who sends to whom.
  const isOneToMany = subjects.size === 1 && peers.size > 1;
  const isManyToOne = subjects.size > 1 && peers.size === 1;
  if (!isOneToMany && !isManyToOne) return "";
  const ending = isManyToOne || subjects.has("You") ? "" : "s";
  const action =
    kind === Kind.Send ? `send${ending} ${label} to` : `receive${ending} ${label} from`;
  return `${listOf(subjects)} ${action} ${listOf(peers)}.`;
}
