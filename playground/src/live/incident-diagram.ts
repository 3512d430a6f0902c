// Opens the diagram of the incident that the overview shows. The live history would bury its few
// messages under thousands of writes, and lacks them if the page was opened later.

import { Kind, NO_NODE } from "../engine/core.gen";
import type { Trace } from "../model/trace";
import { accountOf } from "../model/trace-account";
import type { ClusterApp } from "./cluster";

/** Opens the diagram, and returns whether there is an incident to draw. */
export function openIncidentDiagram(app: ClusterApp): boolean {
  const { incidents, showsIncident } = app.cluster;
  const { watched, current } = incidents;
  const election = watched?.election ?? current?.elections.at(-1);
  const shown = election ?? current;
  if (!showsIncident || !shown) return false;

  watched?.replay.pause();
  const stages = election?.replay.stages ?? [];
  const stage = watched?.replay.stage ?? stages.find(({ name }) => name === "Promises");
  const open = async (): Promise<void> => {
    await app.openTrace(shown.trace, election?.replay.title ?? "What happened in the cluster");
    app.store.set({ reading: false, picture: "diagram" });
    if (!stage) return;
    // The account ends with a line for each stage, and then one remark.
    const { trace } = app.run.state;
    const line = accountOf(trace).at(stages.indexOf(stage) - stages.length - 1);
    if (line) app.go(endOfMoment(trace, line.event));
  };
  open().catch((error: Error) => app.session.toast(`Cannot open the diagram: ${error.message}.`));
  return true;
}

/** Returns the position after the nodes' events that have the same time as a line of the account. */
function endOfMoment(trace: Trace, line: number): number {
  let position = line + 1;
  for (let i = position; i < trace.count && trace.at(i) === trace.at(line); i++) {
    // A stage is about the messages that a node sends, even if the last one goes to a stopped node.
    if (trace.node(i) !== NO_NODE && trace.kind(i) !== Kind.Lose) position = i + 1;
  }
  return position;
}
