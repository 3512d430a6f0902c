// The page has three screens, and the address decides which one it shows. Learn and Workbench share
// their state. Play shares none with them, so the page reloads when it enters or leaves Play.

export type Screen = "play" | "learn" | "workbench" | "cluster";

export const PLAY = "play";

let playIsFrontPage = false;
let showsPlay = false;
let servedByCluster = false;

/**
 * Decides whether this visit shows Play. The plain address does, unless it has always opened
 * something else here: a lesson in a frame, or the real cluster that serves the page.
 */
export function opensPlay(framed: boolean, hasCluster: boolean): boolean {
  servedByCluster = hasCluster;
  playIsFrontPage = !framed && !hasCluster;
  showsPlay = isPlayAddress(location.hash);
  return showsPlay;
}

/** Whether real nodes serve the page. They add a fourth screen, which shows them. */
export function hasClusterScreen(): boolean {
  return servedByCluster;
}

/** Whether a fragment opens Play: its name, or a link that was shared from it. */
export function isPlayAddress(fragment: string): boolean {
  if (fragment.length <= 1) return playIsFrontPage;
  return fragment === `#${PLAY}` || /(&|%26)view(=|%3D)play\b/i.test(fragment);
}

/** Follows a changed address into or out of Play, and reports whether Play is involved in it. */
export function followPlay(): boolean {
  const wanted = isPlayAddress(location.hash);
  if (wanted !== showsPlay) location.reload();
  return wanted || showsPlay;
}

/** The address of the edge Worker that draws this site's links, or "". */
export function edgeBase(): string {
  const meta = document.querySelector<HTMLMetaElement>("meta[name=edge-url]");
  return meta?.content.replace(/\/$/, "") ?? "";
}

/** What stands before the fragment of every link. */
export function publicBase(): string {
  const meta = document.querySelector<HTMLMetaElement>("meta[name=public-url]")?.content;
  return (meta || location.href).replace(/#.*$/, "");
}
