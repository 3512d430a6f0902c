// Retells the actions of a run, for a visitor who opens it from a link.

import type { Script } from "./script";

type Actions = { at: number; step: string }[];

const MAX_PHRASES = 6;

/** The words for each kind of action. The servers that the pattern captures follow them. */
const PHRASES: [RegExp, string][] = [
  [/^crash (.*)/, "stopped"],
  [/^restart (.*)/, "restarted"],
  [/^disk (\S+) corrupts/, "damaged the disk of"],
  [/^clock (\S+) rate 1%/, "slowed the clock of"],
  [/^cut \w+ <-> \w+$/, "cut a link"],
  [/^cut /, "split the network"],
  [/^mend /, "repaired a link"],
  [/^heal/, "repaired the network"],
  [/ sends put/, "sent a write"],
  [/ sends get\S* to (\w+)/, "read from"],
  [/^lose /, "dropped a message"],
  [/^hold /, "delayed a message"],
  [/^add (.*)/, "added"],
  [/^members /, "changed the members"],
  [/^(\w+) leads/, "forced an election at"],
];

const list = new Intl.ListFormat("en-GB");

/** Returns a clause such as "stopped S1 and S2, then sent a write", or "" for no actions. */
export function retell(script: Script): string {
  const actions = withAdditions(withoutResends(script.actions), script.spares);
  const damages = new Set(actions.filter((a) => a.step.startsWith("disk ")).map((a) => a.at));
  const groups: { words: string; names: Set<string> }[] = [];
  for (const { at, step } of actions) {
    const [pattern, words] = PHRASES.find(([form]) => form.test(step)) ?? [];
    // Damaging a disk includes a crash and a restart.
    if (!pattern || !words || (damages.has(at) && /^(crash|restart) /.test(step))) continue;
    if (groups.at(-1)?.words !== words) groups.push({ words, names: new Set() });
    const servers = pattern.exec(step)![1]?.split(" ") ?? [];
    for (const name of servers) groups.at(-1)!.names.add(name.replace("..", " to "));
  }
  const phrases = groups.map(({ words, names }) => `${words} ${list.format(names)}`.trim());
  if (phrases.length > MAX_PHRASES) phrases.splice(MAX_PHRASES - 1, Infinity, "did more");
  const last = phrases.pop() ?? "";
  return phrases.length ? `${phrases.join(", ")}, then ${last}` : last;
}

/** Play repeats a pending change of members for each new leader, without the visitor acting. */
function withoutResends(actions: Actions): Actions {
  let latest = "";
  return actions.filter(({ step }) => {
    if (!step.startsWith("members ")) return true;
    const previous = latest;
    latest = step
      .split(" ")
      .sort((a, b) => a.localeCompare(b))
      .join();
    return latest !== previous;
  });
}

/** Adding a spare server takes a restart and a change of members. This makes one action of them. */
function withAdditions(actions: Actions, spares: string[]): Actions {
  const unused = new Set(spares);
  const result: Actions = [];
  for (const { at, step } of actions) {
    const previous = result.at(-1);
    const newest = /^members .* (\S+)$/.exec(step)?.[1] ?? "";
    const isAddition = previous?.at === at && previous.step === `restart ${newest}`;
    // A server that has been added before really is restarted if it is added again.
    if (isAddition && unused.delete(newest)) previous.step = `add ${newest}`;
    else result.push({ at, step });
  }
  return result;
}
