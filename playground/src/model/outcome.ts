// Says how a scenario is meant to end. The core's account says how a run does end.

import { statementsOf } from "../engine/statements";

/** Says what goes wrong in a library scenario, going by its expectations, or returns "". */
export function expectedFailure(text: string): string {
  // Cases and controls can each end differently, so only the lines before them count.
  const common = statementsOf(text).filter((s) => s.case < 0 && !s.inControl);
  const claims = common.flatMap((s) => (s.isAboutManyRuns ? [] : s.claims));
  const broken = claims.filter((claim) => claim.kind === "breaks").map((claim) => claim.name);
  if (broken.includes("chosen-once")) return "two values are chosen";
  // The property all-execute is about progress, not safety.
  return broken.some((name) => name !== "all-execute") ? "a safety check fails" : "";
}
