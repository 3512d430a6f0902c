// The steps that the visitor has completed. The browser remembers them.

import type { Finding } from "../engine/frame";
import { recall, remember } from "../state/remembered";
import type { Step } from "./steps";

const KEY = "synod-play-steps";

const stored = () => recall(KEY).split("\n").filter(Boolean);

export class Wins {
  private titles = new Set(stored());
  private results = new Map<Step, Finding>();

  has(step: Step): boolean {
    return this.titles.has(step.title);
  }

  /** Returns the result of a step that was completed since the page was loaded. */
  resultOf(step: Step): Finding | undefined {
    return this.results.get(step);
  }

  add(step: Step, result: Finding): void {
    this.results.set(step, result);
    if (this.has(step)) return;
    // Another tab may have added steps since this one was opened.
    this.titles = new Set([...this.titles, ...stored(), step.title]);
    remember(KEY, [...this.titles].join("\n"));
  }
}
