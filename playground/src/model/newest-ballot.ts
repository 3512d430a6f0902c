// Tells the messages of the newest ballot from those that are left over from earlier ones.

import { NO_NUMBER } from "../engine/core.gen";
import { roundsOf } from "./memory";
import type { Narrator } from "./narration";

/**
 * Returns those of the `sends` that belong to another ballot than the one among them that began
 * last. That is usually the highest, but a proposer that has heard of no other can begin a lower one.
 */
export function olderMessages(
  { trace, describe }: Narrator,
  sends: number[],
  position: number,
): Set<number> {
  const ballots = new Set(sends.map((send) => trace.ballot(send)));
  const rounds = describe.nodes
    .flatMap((_, node) => roundsOf.find(trace, node, position))
    .filter((round) => ballots.has(trace.ballot(round)));
  if (!rounds.length) return new Set();

  const newest = trace.ballot(rounds.reduce((a, b) => Math.max(a, b)));
  return new Set(sends.filter((send) => ![newest, NO_NUMBER].includes(trace.ballot(send))));
}
