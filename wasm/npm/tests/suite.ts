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
  // These two tests take an argument. Every other export of the two files runs once.
  const { resultsMatchTheCommand, ...scenarioTests } = scenarios;
  const { logSurvivesCrashesSnapshotsAndDiskLoss, ...replicaTests } = replicas;

  const links = [];
  for (const p of printed) links.push(await resultsMatchTheCommand(p));
  for (const test of Object.values(scenarioTests)) await test();
  for (const test of Object.values(replicaTests)) await test();
  for (let seed = 0; seed < seeds; seed++) await logSurvivesCrashesSnapshotsAndDiskLoss(seed);
  return links.join("\n");
}
