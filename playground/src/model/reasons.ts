// Looks up what the core's account says about a moment of a run.

import type { Account, Describe } from "../engine/abi";
import { Kind, NO_NODE } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import { type Narrator, withFullStop } from "./narration";
import { endOfStep, startOfStep } from "./navigation";

export const listOf = (items: Iterable<string>): string =>
  new Intl.ListFormat("en-GB").format(items);

/** Whether proposers in this run try to get a single value chosen. */
export function isSingleValue({ protocol, code }: Describe): boolean {
  return code !== undefined && ["paxos", "textbook", "vote"].includes(protocol);
}

/** Whether the run is single-value Paxos, with both phases. */
export function hasBallots(describe: Describe): boolean {
  return isSingleValue(describe) && describe.protocol !== "vote";
}

/** Whether a node stays out of all ballots after `position` events, because it lost its disk. */
export function staysOut({ trace, account }: Narrator, node: number, position: number): boolean {
  return account?.retirements.some((i) => i < position && trace.node(i) === node) ?? false;
}

/** Returns the index of the last item that is about event i or an earlier one, or -1. */
function lastUpTo(items: { event: number }[], i: number): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (items[middle]!.event <= i) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/**
 * Returns the reason for event i, or else its other caption, or "". A step's last event, where an
 * action lands, stands for all.
 */
export function captionInStep(
  { trace, account }: Narrator,
  i: number,
  isReason: boolean,
): string {
  const captions: Account["captions"] = account?.captions ?? [];
  const first = endOfStep(trace, i) > i ? i : startOfStep(trace, i);
  for (let k = lastUpTo(captions, i); k >= 0 && captions[k]!.event >= first; k--)
    if (captions[k]!.isReason === isReason) return captions[k]!.text;
  return "";
}

/** Whether event i is a heartbeat, or a timer that leads to nothing else. */
export function isIdle({ trace, describe }: Narrator, i: number): boolean {
  const isHeartbeat = (e: number) => describe.kinds?.[trace.type(e)]?.heartbeat === true;
  if (trace.kind(i) !== Kind.Timer) return isHeartbeat(i);
  for (let e = endOfStep(trace, i); e > i; e--) if (!isHeartbeat(e)) return false;
  return true;
}

const remarks = new EventIndex(
  (t, i) => (t.kind(i) === Kind.Note && t.node(i) === NO_NODE && t.line(i) > 0) || undefined,
);

/** Describes the last event up to event i that the account or the author has told, or returns "". */
export function lastThatMattered(narrator: Narrator, i: number): string {
  const { lines = [], captions = [] } = narrator.account ?? {};
  const remark = remarks.find(narrator.trace, true, i).findLast((e) => !narrator.withholds(e));
  const candidates = [
    captions[lastUpTo(captions, i)],
    lines[lastUpTo(lines, i)],
    remark === undefined
      ? undefined
      : { event: remark, text: withFullStop(narrator.sentence(remark)) },
  ].filter((candidate) => candidate !== undefined);
  return candidates.sort((a, b) => b.event - a.event)[0]?.text ?? "";
}
