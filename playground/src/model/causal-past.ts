// The causal past of events: everything that could have influenced them. It is Lamport's
// happened-before relation, plus the faults that explain why something did not happen.

import type { Check } from "../engine/abi";
import { Kind, NO_NODE } from "../engine/core.gen";
import type { Trace } from "./trace";

/**
 * Returns the given events and their causal past, in one pass over the trace.
 *
 * An event depends on its trigger and on the earlier events of its node, which built the node's
 * state. Sending a message changes no state, so a send is included only if the message's arrival
 * is.
 *
 * A lost or held message influenced no node, but its absence may have. It is included if its sender
 * or receiver has an event in the causal past. The result also includes the crash, pause or cut
 * link that caused a loss, or that made a node suspect another. The causal past of such a fault is
 * not included.
 */
export function causalPast(trace: Trace, of: number[]): Set<number> {
  const past = new Set(of);
  const faults: number[] = [];
  const nodes = new Set<number>();
  const unheard = new Outages(trace);
  for (let i = of.reduce((a, b) => Math.max(a, b), -1); i >= 0; i--) {
    const kind = trace.kind(i);
    const local = isLocal(trace, i);
    const fault = kind === Kind.Lose || (kind === Kind.Note && trace.message(i) !== 0);
    if (unheard.isExplainedBy(i)) faults.push(i);
    if (past.has(i) || (local && kind !== Kind.Send && nodes.has(trace.node(i)))) {
      past.add(i);
      if (trace.cause(i) >= 0) past.add(trace.cause(i));
      if (local) nodes.add(trace.node(i));
      unheard.note(i);
    } else if (fault && (nodes.has(trace.from(i)) || nodes.has(trace.to(i)))) {
      faults.push(i, trace.cause(i));
      unheard.note(i);
    }
  }
  for (const i of faults) if (i >= 0) past.add(i);
  return past;
}

/** Whether an event happens inside its node, rather than in the network or in the checks. */
function isLocal(trace: Trace, i: number): boolean {
  const kind = trace.kind(i);
  if (trace.node(i) === NO_NODE) return false;
  if (kind !== Kind.Note)
    return kind !== Kind.Lose && kind !== Kind.Duplicate && kind !== Kind.Violation;
  return trace.message(i) === 0 && trace.note(i) !== "cuts" && trace.note(i) !== "mends";
}

/** The nodes and links that failed to carry a message, collected while walking back in time. */
class Outages {
  private nodes = new Set<number>();
  private links = new Set<number>();

  constructor(private trace: Trace) {}

  /**
   * If event i is a lost message, or a node suspecting that another has failed, this records the
   * node and the link involved.
   */
  note(i: number): void {
    const t = this.trace;
    if (t.kind(i) === Kind.Lose) this.links.add(link(t.from(i), t.to(i)));
    else if (["suspects", "doubts"].includes(t.note(i))) this.links.add(link(t.to(i), t.node(i)));
    else return;
    this.nodes.add(t.to(i));
  }

  /**
   * Whether event i is the crash, pause or cut that disabled a recorded node or link. If event i is
   * a repair instead, the node or link is forgotten, since earlier faults explain nothing.
   */
  isExplainedBy(i: number): boolean {
    const t = this.trace;
    const [kind, note] = [t.kind(i), t.note(i)];
    if (kind === Kind.Crash || note === "pauses") return this.nodes.delete(t.node(i));
    if (note === "cuts") return this.links.delete(link(t.from(i), t.to(i)));
    if (kind === Kind.Restart || note === "resumes") this.nodes.delete(t.node(i));
    if (note === "mends") this.links.delete(link(t.from(i), t.to(i)));
    return false;
  }
}

function link(from: number, to: number): number {
  return from * (NO_NODE + 1) + to;
}

/**
 * Returns event i, followed by the events that are evidence for it. A violation or a chosen value
 * involves several nodes that need not have heard from each other, so its evidence may lie outside
 * the causal past of event i.
 */
export function evidenceOfEvent(trace: Trace, i: number, checks: Check[]): number[] {
  if (trace.kind(i) === Kind.Accept && trace.note(i) === "chosen") return quorum(trace, i);
  const event = trace.cause(i);
  if (trace.kind(i) !== Kind.Violation || event < 0) return [i];
  const check = checks.find((c) => c.name === trace.note(i) && c.event === event);
  if (check) return evidenceOfViolation(trace, check);
  // The run's result names the conflicting events only for the first violation of a property. For a
  // later violation, include every earlier event of the same kind, as any of them may conflict.
  return [i, ...andEarlier(event, (j) => trace.kind(j) === trace.kind(event))];
}

/** Returns the event that reports a violated property, and the events that together violate it. */
export function evidenceOfViolation(trace: Trace, check: Check): number[] {
  const events = contradiction(trace, check);
  for (let i = check.event; i < trace.count; i++)
    if (trace.kind(i) === Kind.Violation && trace.note(i) === check.name) return [i, ...events];
  return events;
}

function contradiction(trace: Trace, check: Check): number[] {
  const events = [check.event, check.other ?? -1].filter((i) => i >= 0);
  switch (check.name) {
    // These checks are about chosen values. They report only the accept that completed each quorum,
    // so add the rest of the quorum.
    case "chosen-once":
    case "safe-proposal":
      return events.flatMap((i) => (trace.kind(i) === Kind.Accept ? quorum(trace, i) : [i]));
    // A value was learned without being chosen. Its accepts show that there was no quorum.
    case "learn":
      return andEarlier(check.event, (j) => acceptsSameValue(trace, j, check.event));
    default:
      return events;
  }
}

/** Returns accept i and the earlier accepts of its value under the same ballot. */
function quorum(trace: Trace, i: number): number[] {
  return andEarlier(
    i,
    (j) => acceptsSameValue(trace, j, i) && trace.ballot(j) === trace.ballot(i),
  );
}

function acceptsSameValue(trace: Trace, j: number, i: number): boolean {
  return (
    trace.kind(j) === Kind.Accept &&
    trace.slot(j) === trace.slot(i) &&
    trace.value(j) === trace.value(i)
  );
}

function andEarlier(i: number, matches: (j: number) => boolean): number[] {
  const found = [i];
  for (let j = i - 1; j >= 0; j--) if (matches(j)) found.push(j);
  return found;
}
