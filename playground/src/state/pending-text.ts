// The address follows a text a moment later, and a page that is being left can change it no more.
// A text that it lacks then waits in the storage of the tab, for the page after a reload.

import type { Link } from "../engine/link";

const KEY = "synod.unwritten";

/** Notes what a reload of an outdated fragment is to open in its place. */
export function saveUnwritten(outdated: string, link: Link): void {
  try {
    sessionStorage.setItem(KEY, JSON.stringify({ outdated, link }));
  } catch {
    // A browser without room, or that keeps nothing: the address is all there is.
  }
}

/** What was noted for a fragment, once. Whoever follows a link gets what the link says. */
export function takeUnwritten(fragment: string): Link | undefined {
  try {
    const saved = sessionStorage.getItem(KEY) ?? "{}";
    sessionStorage.removeItem(KEY);
    const { outdated, link } = JSON.parse(saved) as { outdated?: string; link?: Link };
    const [came] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
    const meant = came?.type === "reload" && outdated === fragment;
    return meant && typeof link?.text === "string" ? link : undefined;
  } catch {
    return undefined;
  }
}
