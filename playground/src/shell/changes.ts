// Says in words how a run differs from the library scenario that it was made from.

import { isMove, statementOf } from "../engine/statements";
import { compare } from "../learn/scenario-diff";
import { endOfChange } from "../model/links";
import { withFullStop } from "../model/narration";
import { firstEventOf } from "../state/landing";
import { stepsOf } from "../state/origin";
import type { Run } from "../state/run";

const MAX_CHANGES = 6;

/** What an action did to a message, by the verb of its line. */
const FATES: Record<string, string> = {
  lose: "dropped",
  hold: "delayed",
  duplicate: "duplicated",
};

/** Returns one sentence for each change. Lines of the scenario are quoted in backticks. */
export function changesFrom(original: string, run: Run): string[] {
  const { added, removed } = compare(stepsOf(original), stepsOf(run.state.text));
  const keyword = (line: string) => statementOf(line).keyword;
  const changes = added.map((line, i) => {
    const replaced = isAction(line)
      ? -1
      : removed.findIndex((old) => keyword(old) === keyword(line));
    if (replaced >= 0) return `\`${removed.splice(replaced, 1)}\` became \`${line}\`.`;
    return (i < MAX_CHANGES && action(run, line)) || `The line \`${line}\` was added.`;
  });
  changes.push(...removed.map((line) => `The line \`${line}\` was removed.`));
  if (changes.length <= MAX_CHANGES) return changes;
  const shown = changes.slice(0, MAX_CHANGES - 1);
  return [...shown, `There are ${changes.length - shown.length} more changes.`];
}

const isAction = (line: string): boolean => isMove(statementOf(line));

/** Describes a line that a click has added, by what it caused. It returns "" for other lines. */
function action(run: Run, line: string): string {
  const narrator = run.narrator!;
  const { trace } = narrator;
  const i = isAction(line) ? firstEventOf(run.state, line, 0) : -1;
  if (i < 0) return "";
  const { keyword, message, nodes, to: receivers } = statementOf(line);
  const fate = FATES[keyword];
  if (!fate) return withFullStop(narrator.sentence(endOfChange(trace, i)));
  // A line that someone typed may select many messages.
  if (!message?.number || nodes.length !== 1 || receivers.length !== 1) return "";
  const [from, to] = [narrator.node(trace.from(i)), narrator.node(trace.to(i))];
  return `The message ${narrator.label(i)} from ${from} to ${to} is ${fate}.`;
}
