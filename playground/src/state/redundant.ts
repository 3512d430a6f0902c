// Recognizes an action that would change nothing, so that it is not written into the scenario.

import {
  actionOf,
  hasKeyword,
  type Statement,
  statementOf,
  statementsOf,
} from "../engine/statements";
import { Links } from "../model/links";
import type { RunState } from "./run";

type Shown = Pick<RunState, "text" | "trace" | "describe">;

/** Whether a statement, applied after an event of a run, would change nothing. */
export function isRedundant(run: Shown, statement: string, event: number): boolean {
  const lines = statementsOf(run.text);
  // If the scenario has `case` sections, an identical line proves nothing, because it may belong to
  // another section.
  const isRepeated = lines.some((s) => s.text === `at event ${event} ${statement}`);
  if (isRepeated && !hasKeyword(run.text, "case")) return true;
  const step = statementOf(statement);
  if (step.sides) return isPartitioned(run, step.sides, event);
  const settings = settingsOf(step);
  if (!settings.length) return false;
  for (let i = Math.min(event, run.trace.count - 1); i >= 0; i--) {
    const earlier = lines[run.trace.line(i) - 1];
    // The latest line that touched one of these settings decides what they are now.
    if (earlier && settingsOf(earlier).some((s) => settings.includes(s)))
      return actionOf(earlier) === statement;
  }
  return false;
}

/** Returns the lasting settings that a step changes, such as a clock rate. Most change none. */
function settingsOf(step: Statement): string[] {
  const { keyword, variant, nodes } = step;
  if (keyword === "hold") return [actionOf(step)];
  if (keyword !== "disk" && keyword !== "clock") return [];
  const changed = variant === "behaves" ? ["lies", "sync"] : [variant];
  const lasting = changed.filter((name) => ["lies", "sync", "rate"].includes(name));
  return nodes.flatMap((node) => lasting.map((name) => `${node} ${name}`));
}

/** Whether the network is already partitioned into these sides. */
function isPartitioned({ trace, describe }: Shown, wanted: string[][], event: number): boolean {
  const present = new Links(trace, event).sides();
  const isWanted = (side: number[]): boolean =>
    wanted.some(
      (names) =>
        names.length === side.length &&
        side.every((n) => names.includes(describe!.nodes[n]!.name)),
    );
  return present?.length === wanted.length && present.every(isWanted);
}
