// Remembers the run from which the visitor reached each counterexample. Like the branches of a run,
// this survives a reload of the tab.

import type { View } from "../engine/link";
import type { Picture } from "./store";

const KEY = "synod.ways-back.2";
/** How many counterexamples are stored. */
const MAX_STORED = 16;

/** The run from which the visitor asked. */
export interface Place {
  text: string;
  view: View;
  words: string;
  picture: Picture | undefined;
}

export interface Origin {
  from: Place;
  answer: string[];
  /** The origin that the same counterexample had before, if the visitor has asked again from it. */
  earlier?: Origin | undefined;
}

export class WaysBack {
  /** By the text of the counterexample. The most recent one is last. */
  private origins = read();

  get(counterexample: string): Origin | undefined {
    return this.origins.get(counterexample);
  }

  set(counterexample: string, origin: Origin): void {
    this.origins.delete(counterexample);
    this.origins.set(counterexample, origin);
    try {
      sessionStorage.setItem(KEY, JSON.stringify([...this.origins].slice(-MAX_STORED)));
    } catch {
      // Storage is full or forbidden, so after a reload only the browser's Back button returns.
    }
  }
}

function read(): Map<string, Origin> {
  try {
    const stored = JSON.parse(sessionStorage.getItem(KEY) ?? "[]") as [string, Origin][];
    return new Map(stored.filter(([, origin]) => isOrigin(origin)));
  } catch {
    return new Map();
  }
}

/** Validates a stored origin, which another version of the page may have written. */
function isOrigin({ from, answer }: Partial<Origin>): boolean {
  return typeof from?.text === "string" && Array.isArray(answer);
}
