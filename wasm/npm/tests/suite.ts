// What every runtime must pass. package_test.go runs it beside the installed package.

import * as replicas from "./replicas.js";
import * as scenarios from "./scenarios.js";

export interface Task {
  printed: scenarios.Printed[];
  seeds: number;
}

/** Returns the links of the scenarios, one a line. */
export async function suite({ printed, seeds }: Task): Promise<string> {
  const links = [];
  for (const p of printed) links.push(await scenarios.resultsAreThoseOfTheCommand(p));
  await scenarios.linksAndOptionsSelectWhatIsDrawn();
  await scenarios.everyKindOfLinkOpens();
  await scenarios.aRunStaysWithinItsMemory();
  await scenarios.aSearchReportsAndCanBeEnded();
  await scenarios.badInputIsRefusedAndHarmsNothing();
  await replicas.aReplicaWaitsForItsDiskAndRefusesMisuse();
  for (let seed = 0; seed < seeds; seed++)
    await replicas.aLogOutlivesCrashesSnapshotsAndItsDisks(seed);
  return links.join("\n");
}
