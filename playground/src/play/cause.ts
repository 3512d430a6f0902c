// The cause of a failure, for its card and for the captions of exports.

import type { Controller } from "./controller";

const DESTROYED =
  "Every disk that had a copy was damaged, and no safeguard can save a write without a copy.";

/** Says why a guarantee has failed if the logs alone do not show it, and otherwise returns "". */
export function causeOfFailure({ conflict, missing, step }: Controller): string {
  if (conflict?.destroyed)
    return missing ? `${DESTROYED} That does not win the challenge.` : DESTROYED;
  if (!conflict?.staleServer) return "";
  return `${conflict.staleServer} answered from its own outdated copy. ${step.excuse ?? ""}`.trim();
}
