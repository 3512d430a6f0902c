// In a run by hand with slow disks, a write becomes durable only through a `sync` step.

import { Kind } from "../engine/core.gen";
import { edited, type Statement, statementsOf, withKeyword, without } from "../engine/statements";
import type { Trace } from "./trace";

const slowsDisks = (s: Statement): boolean => s.kind === "setup" && s.keyword === "disk";

export const hasSlowDisks = (text: string): boolean => statementsOf(text).some(slowsDisks);

/** Returns the nodes that have a pending write at the end of a run. */
export function unsyncedNodes(trace: Trace): number[] {
  const nodes = new Set<number>();
  for (let i = 0; i < trace.count; i++) {
    const kind = trace.kind(i);
    if (kind === Kind.Write) nodes.add(trace.node(i));
    if (kind === Kind.Sync || kind === Kind.Crash) nodes.delete(trace.node(i));
  }
  return [...nodes].sort((a, b) => a - b);
}

const repliesEarly = (text: string): boolean =>
  withKeyword(text, "protocol").some((s) => s.options.answers === "early");

/**
 * Makes the disks slow if a change has set answers=early, which has no effect with instant writes,
 * and makes them instant again if it has removed that option.
 */
export function withMatchingDisks(before: string, text: string): string {
  if (repliesEarly(before) === repliesEarly(text)) return text;
  if (!repliesEarly(text))
    return without(text, (s) => slowsDisks(s) || (s.keyword === "sync" && !s.when));
  if (hasSlowDisks(text)) return text;
  return edited(text, (s) => {
    if (s.keyword === "schedule") return ["disk sync 1ms", s.source];
    if (s.keyword !== "proposes" || s.when) return undefined;
    // A prepare waits until its ballot is stored, and the later steps need that message.
    return [s.source, `${s.isOptional ? "try " : ""}sync ${s.nodes.join(" ")}`];
  });
}
