// Fetches the state of a recorded or real cluster from the core, for a view that cannot wait.

import type { Core } from "./core";
import type { Snapshot } from "./frame";

/** Keeps the latest snapshot of one trace, with at most one request in flight. */
export class Snapshots {
  latest: Snapshot | undefined;
  /** Whether `latest` is about to be replaced. */
  busy = false;
  private asked = "";

  /** `arrived` is called after each answer. It should draw the view, which calls `want` again. */
  constructor(
    private core: Core,
    private arrived: () => void,
  ) {}

  /** Requests the snapshot after `position` of the trace's `events`, unless it is the latest. */
  want(position: number, events: number, reports = ""): void {
    const request = `${position} ${events} ${reports}`;
    if (this.busy || request === this.asked) return;
    [this.asked, this.busy] = [request, true];
    void this.core
      .snapshot(position, reports)
      .catch(() => this.latest) // the core has lost the run, and the page already says why
      .then((snapshot) => {
        [this.latest, this.busy] = [snapshot, false];
        this.arrived();
      });
  }
}
