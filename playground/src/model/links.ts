// Which links of the network are cut, as read from a trace.

import { Kind, Note } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import type { Trace } from "./trace";

/** Whether event i cuts a link or restores one. */
export function changesLink(trace: Trace, i: number): boolean {
  if (i < 0 || i >= trace.count || trace.kind(i) !== Kind.Note) return false;
  return trace.note(i) === Note.Cuts || trace.note(i) === Note.Mends;
}

const linkChanges = new EventIndex((trace, i) => changesLink(trace, i) || undefined);

/**
 * One statement, such as a partition, can change many links, and the trace has an event for each
 * link. This returns the last event of the group that event i belongs to.
 */
export function endOfChange(trace: Trace, i: number): number {
  const continues = (next: number): boolean =>
    changesLink(trace, next) &&
    trace.line(next) === trace.line(i) &&
    trace.at(next) === trace.at(i);
  let last = i;
  if (changesLink(trace, i)) while (continues(last + 1)) last++;
  return last;
}

/**
 * Which links are cut after an event. If the event is one of several simultaneous link changes, as
 * in a partition, all of them are applied.
 */
export class Links {
  /** For each node, the nodes that it cannot send to. */
  private unreachable = new Map<number, Set<number>>();

  constructor(trace: Trace, event: number) {
    const last = endOfChange(trace, event);
    for (const i of linkChanges.find(trace, true, last + 1)) {
      const cut = this.unreachable.get(trace.from(i)) ?? new Set();
      if (trace.note(i) === Note.Cuts) cut.add(trace.to(i));
      else cut.delete(trace.to(i));
      if (cut.size) this.unreachable.set(trace.from(i), cut);
      else this.unreachable.delete(trace.from(i));
    }
  }

  get allWork(): boolean {
    return this.unreachable.size === 0;
  }

  isCut(from: number, to: number): boolean {
    return this.unreachable.get(from)?.has(to) ?? false;
  }

  /**
   * The sides of the partition that the cut links form, or undefined if they form none. A node
   * that keeps all its links is on no side.
   */
  sides(): number[][] | undefined {
    const nodes = [...this.unreachable.keys()].sort((a, b) => a - b);
    const sides: number[][] = [];
    for (const node of nodes) {
      const side = sides.find(([first]) => !this.isCut(first!, node));
      if (side) side.push(node);
      else sides.push([node]);
    }
    const isolated = (side: number[]): boolean => {
      const others = nodes.filter((n) => !side.includes(n));
      return side.every(
        (n) =>
          this.unreachable.get(n)!.size === others.length &&
          others.every((o) => this.isCut(n, o)),
      );
    };
    return sides.length > 1 && sides.every(isolated) ? sides : undefined;
  }
}
