// The URL decides which screen the page shows. Learn and Workbench share their state. Play shares
// none with them, so the page reloads when it enters or leaves Play.

import { standalone } from "../engine/site";

/** The screens that the header links to. "break" is New run with its settings unfolded. */
export type Screen = "play" | "learn" | "new" | "break" | "cluster";

export const PLAY = "play";

/**
 * Whether another site embeds this page, which then shows only the run. A standalone page stays
 * whole in a frame, because it has no site to link to.
 */
export const framed = window.parent !== window && !standalone;

let playIsFrontPage = false;
let showsPlay = false;
let servedByCluster = false;

/**
 * Decides whether this visit shows Play. A URL without a fragment opens Play, except in a frame
 * (where it opens a lesson) and when real nodes serve the page (where it shows them).
 */
export function opensPlay(hasCluster: boolean): boolean {
  servedByCluster = hasCluster;
  playIsFrontPage = !framed && !hasCluster;
  showsPlay = isPlayAddress(location.hash);
  return showsPlay;
}

/** Whether real nodes serve the page. They add another screen, which shows them. */
export function hasClusterScreen(): boolean {
  return servedByCluster;
}

/** Whether a fragment opens Play: its name, or a link that was shared from it. */
export function isPlayAddress(fragment: string): boolean {
  if (fragment.length <= 1) return playIsFrontPage;
  return fragment === `#${PLAY}` || /(&|%26)view(=|%3D)play\b/i.test(fragment);
}

/**
 * Reloads the page if the URL has changed to or from the Play screen. Returns true if Play is
 * either shown or requested.
 */
export function followPlay(): boolean {
  const wanted = isPlayAddress(location.hash);
  if (wanted !== showsPlay) location.reload();
  return wanted || showsPlay;
}

/** Returns an address with which the site was built or is served, or "" if it has none. */
export function siteSetting(name: `${"public" | "edge" | "source" | "manual"}-url`): string {
  return document.querySelector<HTMLMetaElement>(`meta[name=${name}]`)?.content ?? "";
}

/** Returns the URL of the edge Worker that renders previews of this site's links, or "". */
export function edgeBase(): string {
  return siteSetting("edge-url").replace(/\/$/, "");
}

/** Returns the URL, without a fragment, with which shared links begin, or "" if there is none. */
export function publicBase(): string {
  // The address of a file would reveal its owner's folders, and open nothing for anyone else.
  return (siteSetting("public-url") || (standalone ? "" : location.href)).replace(/#.*$/, "");
}

/** Whether an address is missing, or opens only on this computer. */
export function isLocal(address: string): boolean {
  const loopback = /^((.*\.)?localhost\.?|127\.[\d.]+|0\.0\.0\.0|\[::1?\])$/;
  try {
    return loopback.test(new URL(address).hostname);
  } catch {
    return true;
  }
}
