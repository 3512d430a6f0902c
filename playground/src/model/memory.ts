// Reads what a node of single-value Paxos holds at a moment of a run, and what it reacts to.

import { Kind, Note } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import type { Narrator } from "./narration";
import { TableState } from "./table-state";
import type { Trace } from "./trace";

/** A ballot is -1, and a value is "", if the node has none. */
export interface Memory {
  promised: number;
  /** The node's last vote. It is undefined unless the node knows its ballot and its value. */
  vote: { ballot: number; value: string } | undefined;
  /** The ballot that the node is running as a proposer. */
  attempt: number;
  learned: string;
}

const tables = new WeakMap<Trace, TableState>();

/** Returns the state of a node after `position` events. */
export function memoryOf({ trace, describe }: Narrator, node: number, position: number): Memory {
  const { rows, nodes } = describe;
  const table = tables.get(trace) ?? new TableState(trace, rows.length, nodes.length);
  tables.set(trace, table);
  const cells = table.at(position);
  const read = (name: string): string => {
    const change = cells[rows.findIndex((row) => row.name === name) * nodes.length + node] ?? -1;
    const cell = change < 0 ? undefined : trace.changeCell(change);
    return cell && "text" in cell ? cell.text : "";
  };
  const readBallot = (name: string): number => Number(read(name) || -1);

  const vote = { ballot: readBallot("accepted"), value: read("accepted_value") };
  return {
    promised: readBallot("promised"),
    vote: vote.ballot >= 0 && vote.value ? vote : undefined,
    attempt: readBallot("n"),
    learned: read("value"),
  };
}

/** Returns the state of event i's node just before the message to which that event reacts. */
export function memoryBefore(narrator: Narrator, i: number): Memory {
  const delivery = deliveryBehind(narrator.trace, i);
  return memoryOf(narrator, narrator.trace.node(i), delivery < 0 ? i : delivery);
}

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

const byNode = (wanted: (trace: Trace, i: number) => boolean) =>
  new EventIndex((trace, i) => (wanted(trace, i) ? trace.node(i) : undefined));

export const votesOf = byNode((t, i) => t.kind(i) === Kind.Accept);
export const roundsOf = byNode((t, i) => t.kind(i) === Kind.Note && t.note(i) === Note.Round);
export const crashesOf = byNode((t, i) => t.kind(i) === Kind.Crash);
export const restartsOf = byNode((t, i) => t.kind(i) === Kind.Restart);
export const wipesOf = byNode((t, i) => t.kind(i) === Kind.Note && t.note(i) === Note.Wiped);

/** Compares a node's state after the restart at event i with its state before the crash. */
export function acrossRestart(
  narrator: Narrator,
  i: number,
): { before: Memory; after: Memory; wasWiped: boolean } {
  const { trace } = narrator;
  const node = trace.node(i);
  const crash = crashesOf.find(trace, node, i).at(-1) ?? i;
  return {
    before: memoryOf(narrator, node, crash),
    after: memoryOf(narrator, node, i + 1),
    wasWiped: wipesOf.find(trace, node, i).some((wipe) => wipe > crash),
  };
}
