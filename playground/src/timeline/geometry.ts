// Decides where the parts of a timeline go, as fractions of a width that only the browser knows.
// native/internal/webpage/timeline.go makes the same decisions for `synod link --html`.

import type { Band, Tick, Timeline } from "./format";

export interface Span {
  from: number;
  to: number;
}

/** On a phone, a band below this share of the period is widened, and may overlap its neighbors. */
const BRIEF_SHARE = 0.025;
/** The least distances between the labels of a wide and of a narrow axis, as shares of the period. */
const WIDE_GAP = 0.11;
const NARROW_GAP = 0.22;

/** Returns a duration as a percentage of the period, such as "12.5%". */
export function percentage({ length }: Timeline, duration: number): string {
  return `${Math.round((duration / length) * 10_000) / 100}%`;
}

/** Returns the time of day in UTC, in the form that the account uses: "10:09:24.0". */
export function clockAt({ start }: Timeline, at: number): string {
  return new Date(start + at).toISOString().slice(11, 21);
}

function overlap(a: Span, b: Span): boolean {
  return a.from < b.to && b.from < a.to;
}

/**
 * Whether a brief band must be drawn over its neighbors, which would hide the width that it gains.
 * It stays below a later band that shares some of its time.
 */
export function isRaised({ length }: Timeline, band: Band, later: Band[]): boolean {
  const isBrief = (band.to - band.from) / length < BRIEF_SHARE;
  return isBrief && !later.some((other) => overlap(band, other));
}

/** Returns the longest part of a band that no later band covers. Its label goes there. */
export function spaceForLabel(band: Band, later: Band[]): Span {
  const covers = later.filter((other) => overlap(band, other));
  covers.sort((a, b) => a.from - b.from);

  let longest = { from: band.from, to: band.from };
  let from = band.from;
  for (const cover of [...covers, { from: band.to, to: band.to }]) {
    if (cover.from - from > longest.to - longest.from) longest = { from, to: cover.from };
    from = Math.max(from, cover.to);
  }
  return longest;
}

/** Returns the ticks that have space for their labels on a wide axis, and on a narrow one. */
export function labeledTicks({ ticks, length }: Timeline): { wide: Tick[]; narrow: Tick[] } {
  const spaced = (gap: number): Tick[] => {
    const kept: Tick[] = [];
    for (const tick of ticks) {
      const last = kept.at(-1);
      if (!last || (tick.at - last.at) / length >= gap) kept.push(tick);
    }
    return kept;
  };
  return { wide: spaced(WIDE_GAP), narrow: spaced(NARROW_GAP) };
}
