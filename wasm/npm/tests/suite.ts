// The tests that must pass in every runtime. package_test.go runs them against the installed
// package.

import * as replicas from "./replicas.js";
import * as scenarios from "./scenarios.js";

export interface Task {
  printed: scenarios.Printed[];
  seeds: number;
}

/** Runs all tests, and returns the links of the scenarios, one per line. */
export async function suite({ printed, seeds }: Task): Promise<string> {
  const links = [];
  for (const p of printed) links.push(await scenarios.resultsMatchTheCommand(p));
  await scenarios.linksAndOptionsSelectTheDiagram();
  await scenarios.everyKindOfLinkOpens();
  await scenarios.runStaysWithinItsMemoryLimit();
  await scenarios.searchReportsProgressAndCanBeAborted();
  await scenarios.badInputIsRefusedWithoutSideEffects();
  await replicas.replicaWaitsForItsDiskAndRefusesMisuse();
  await replicas.fullWindowNeedsNoRetransmissions();
  for (let seed = 0; seed < seeds; seed++)
    await replicas.logSurvivesCrashesSnapshotsAndDiskLoss(seed);
  return links.join("\n");
}
