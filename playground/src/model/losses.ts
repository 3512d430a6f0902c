// Describes several lost messages in one sentence.

import type { Narrator } from "./narration";
import { listOf } from "./reasons";

/** With more batches than this, a sentence names only the first. */
const MAX_NAMED = 3;

/** Equal messages that share their sender or their receiver. */
interface Batch {
  label: string;
  senders: Set<string>;
  receivers: Set<string>;
}

/** Describes the losses at some events, of which there are at least two. */
export function describeLosses(narrator: Narrator, events: number[]): string {
  const phrases = batchesOf(narrator, events).map(
    ({ label, senders, receivers }) => `${label} from ${listOf(senders)} to ${listOf(receivers)}`,
  );
  const count = `${events.length} messages are lost`;
  if (phrases.length <= MAX_NAMED) return `${count}: ${phrases.join("; ")}.`;
  return `${count}, beginning with ${phrases[0]}.`;
}

function batchesOf(narrator: Narrator, events: number[]): Batch[] {
  const { trace } = narrator;
  const batches: Batch[] = [];
  for (const i of events) {
    const label = narrator.label(i);
    const sender = narrator.node(trace.from(i));
    const receiver = narrator.node(trace.to(i));
    const isOnly = (names: Set<string>, name: string) => names.size === 1 && names.has(name);
    const batch = batches.find(
      (b) => b.label === label && (isOnly(b.senders, sender) || isOnly(b.receivers, receiver)),
    );
    batch?.senders.add(sender);
    batch?.receivers.add(receiver);
    if (!batch)
      batches.push({ label, senders: new Set([sender]), receivers: new Set([receiver]) });
  }
  return batches;
}
