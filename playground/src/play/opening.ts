// Play's first frame, which is recorded when the page is built, and shown while the core loads.

import type { Frame } from "../engine/frame";
import { fetchFile } from "../engine/site";
import { PLAY } from "../state/screens";

/** Whether the address opens a new cluster, as opposed to a run that somebody has shared. */
export function opensNewCluster(): boolean {
  return location.hash === "" || location.hash === `#${PLAY}`;
}

/** Fetches the frame. If that fails, the page waits for the core instead. */
export function fetchOpening(): Promise<Frame | undefined> {
  return fetchFile("opening.json")
    .then((answer) => answer.json() as Promise<Frame>)
    .catch(() => undefined);
}
