// Groups the messages of a run by hand into broadcasts and the replies to them, in an order that
// delivering a message does not disturb.

import { Flag } from "../engine/core.gen";
import type { Arrow } from "../engine/layout";
import { deliveryBehind } from "./memory";
import { condition, sendOf, startOfStep } from "./navigation";
import type { Trace } from "./trace";

export type Message = Pick<Arrow, "send" | "end" | "from" | "to" | "flags">;

/** The messages of one broadcast, or the replies of one kind to it, with their duplicates. */
export interface Group {
  /** It includes those that have arrived, so that the group looks the same after a delivery. */
  all: Message[];
  /** Those that can be delivered now. */
  waiting: Message[];
  isDelayed: boolean;
  /** The groups that the delivery of these messages has caused, oldest first. */
  results: Group[];
}

/**
 * Returns the groups that have a message to deliver, as one list for each proposal or command, the
 * newest first. A group comes before all that it has caused, so a delivery can only change the
 * list below its own group. A finished group leaves its place to its first result.
 */
export function waitingGroups(trace: Trace, messages: Message[]): Group[][] {
  const roots: Group[] = [];
  const byKey = new Map<string, Group>();
  const byDelivery = new Map<number, Group>();
  // A step cannot tell a message from its duplicate, so both count as delayed if either is.
  const delayed = new Set(
    messages.filter((m) => m.flags & Flag.Held).map((m) => sendOf(trace, m.send)),
  );
  for (const message of messages) {
    const { send, end, to } = message;
    const original = sendOf(trace, send);
    const isDelayed = delayed.has(original);
    const parent = byDelivery.get(deliveryBehind(trace, original));
    const origin = parent ? parent.all[0]!.send : `step ${startOfStep(trace, original)}`;
    const key = [
      origin,
      trace.type(send),
      trace.ballot(send),
      trace.slot(send),
      isDelayed,
    ].join();

    let group = byKey.get(key);
    if (!group) {
      group = { all: [], waiting: [], isDelayed, results: [] };
      byKey.set(key, group);
      (parent?.results ?? roots).push(group);
    }
    group.all.push(message);
    if (end >= 0) byDelivery.set(end, group);
    else if (condition(trace, trace.count, to) === "up") group.waiting.push(message);
  }

  return delayedLast(roots.reverse())
    .map((root) => withResults(root).filter((group) => group.waiting.length))
    .filter((groups) => groups.length);
}

function withResults(group: Group): Group[] {
  return [group, ...delayedLast(group.results).flatMap(withResults)];
}

function delayedLast(groups: Group[]): Group[] {
  return groups.toSorted((a, b) => Number(a.isDelayed) - Number(b.isDelayed));
}
