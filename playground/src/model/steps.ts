// The positions at which a run is looked at: all of them, or those that the diagram does not leave
// out. A step, the slider and the list of events count these.

import type { Layout } from "../engine/layout";

export class Steps {
  /** The positions, in order, of what is laid out; undefined: nothing is left out. */
  private told: Uint32Array | undefined;
  private laid: number;

  /** `events` is how many there are; the last of them may not be laid out yet. */
  constructor(
    layout: Layout | undefined,
    private events: number,
  ) {
    this.told = layout?.told;
    this.laid = this.told ? layout!.count : 0;
  }

  /** How many steps lead from the beginning to the end. */
  get count(): number {
    return (this.told?.length ?? 0) + Math.max(0, this.events - this.laid);
  }

  /** The position after so many steps. */
  position(steps: number): number {
    const n = Math.max(0, Math.min(steps, this.count));
    const told = this.told?.length ?? 0;
    if (n === 0) return 0;
    return n <= told ? this.told![n - 1]! : this.laid + n - told;
  }

  /** How many steps lead to a position, or to the last one before it. */
  to(position: number): number {
    const told = this.told ?? [];
    if (position > this.laid) return told.length + position - this.laid;
    let low = 0;
    let high = told.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (told[middle]! <= position) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The position itself, or the last step before it. */
  settle(position: number): number {
    return this.position(this.to(position));
  }

  /** Whether the run can be looked at right after event i. */
  tells(i: number): boolean {
    return this.settle(i + 1) === i + 1;
  }
}
