// Lines up the slots of several logs, for the picture and for the table.

import type { FrameCell } from "../engine/frame";

/** The core reports this many of the newest slots of each log. */
export const MAX_SLOTS = 16;

/** One slot, or a run of slots in which no log holds anything but the same no-op. */
export interface Column {
  first: number;
  last: number;
}

export const inSlot = (log: FrameCell[], slot: number) => log.find((cell) => cell.slot === slot);

export const slotsLabel = ({ first, last }: Column) =>
  first < last ? `${first}–${last}` : String(first);

/** Returns the columns for the newest slots of some logs. */
export function columnsOf(logs: FrameCell[][]): Column[] {
  const newest = Math.max(0, ...logs.map((log) => log.at(-1)?.slot ?? 0));
  const columns: Column[] = [];
  for (let slot = Math.max(1, newest - MAX_SLOTS + 1); slot <= newest; slot++) {
    const before = columns.at(-1);
    const continues = (log: FrameCell[]) =>
      isSamePadding(inSlot(log, slot - 1), inSlot(log, slot));
    if (before && logs.every(continues)) before.last = slot;
    else columns.push({ first: slot, last: slot });
  }
  return columns;
}

/** Whether two slots of a log are both empty, or hold no-ops that would be drawn alike. */
export function isSamePadding(a: FrameCell | undefined, b: FrameCell | undefined): boolean {
  if (!a || !b) return a === b;
  const marks = ["chosen", "owner", "disputed", "contested", "replaced"] as const;
  return a.kind === "noop" && b.kind === "noop" && marks.every((mark) => a[mark] === b[mark]);
}

/** Returns the last slot of a log that ends before all the columns, or else 0. */
export function endBefore(log: FrameCell[], columns: Column[]): number {
  const end = log.at(-1)?.slot ?? 0;
  return end < (columns[0]?.first ?? 0) ? end : 0;
}
