// The sequence of steps. Each starts its own cluster. In some, the cluster survives a fault. The
// others are challenges, which take away a safeguard and are won when a guarantee fails.

import type { Fault, Frame } from "../engine/frame";
import * as hints from "./hints";
import {
  forgetfulDisks,
  hiddenDamage,
  localReads,
  type Safeguard,
  slowClock,
} from "./safeguards";
import { Script } from "./script";

export interface Step {
  title: string;
  /** The fault that the cluster must survive, or else the safeguard that it lacks. */
  survives?: Fault;
  lacks?: Safeguard;
  /** What is different without the safeguard. */
  effect?: string;
  /** What the visitor must know before the first instruction. */
  setting?: string;
  /** Why the server that gave a stale answer did not ask the others. */
  excuse?: string;
  /** Why the cluster survives, or why it would with the safeguard. */
  lesson: string;
  hint(frame: Frame, script: Script): hints.Hint;
  /** Changes the starting scenario. */
  prepare?(text: string): string;
}

/** Makes the App client, which has the last line, stop after three writes. `more` follows them. */
const withQuietApp = (text: string, ...more: string[]) =>
  [
    ...text.split("\n").slice(0, -1),
    "at 3s App sends put(x,1) to S1",
    "at 6s App sends put(y,2) to S1",
    "at 9s App sends put(z,3) to S1",
    ...more,
  ].join("\n");

export const steps: Step[] = [
  {
    title: "Stop the leader",
    survives: "crash",
    lesson: "The other servers are still a majority, and a majority can carry on.",
    hint: hints.stopLeader,
  },
  {
    title: "Cut the leader off",
    survives: "silence",
    lesson: "Silence could be a slow network, so servers wait, but not long if a request waits.",
    hint: hints.silenceLeader,
    // The watchdog needs a request that waits at a follower, and time to act before the timeout.
    // A longer timeout would slow the step down: the heartbeats of the follower that is cut off
    // with the leader hold up the election for three quarters of it.
    prepare: (text) =>
      text.replace("timeout 4s", "timeout 6s").replace("to leader every 3s", "to S4 every 1s"),
  },
  {
    title: "Make the logs disagree",
    lacks: forgetfulDisks,
    effect: "disks forget on restart.",
    lesson: "A real server remembers its votes, so a new leader finds every chosen value.",
    hint: hints.forgetVotes,
  },
  {
    title: "Stop a majority",
    survives: "stall",
    lesson: "Without a majority, Paxos waits. It would rather be late than wrong.",
    hint: hints.stopMajority,
    prepare: (text) => withQuietApp(text),
  },
  {
    title: "Read a stale value",
    lacks: localReads,
    effect: "a server answers reads without asking the others.",
    lesson: "A real server answers only after a majority confirms that its copy is up to date.",
    hint: hints.readLocally,
  },
  {
    title: "Damage a disk",
    survives: "damage",
    lesson: "Checksums tell a server what it has lost, and a majority has stored every write.",
    hint: hints.repairDisk,
  },
  {
    title: "Lose a confirmed write",
    lacks: hiddenDamage,
    setting:
      "S4 and S5 were down when S1 confirmed x=4. S1 then crashed before it could tell S2 and S3.",
    effect: "a damaged server hides its lost votes.",
    lesson: "A real server admits the loss, so the cluster waits for a server that has the vote.",
    hint: hints.hideVote,
    // The leader confirms x=4, and stops before it can tell the two other voters.
    prepare: (text) =>
      withQuietApp(
        text,
        "at 13s crash S4 S5",
        "at 14s App sends put(x,4) to S1",
        "at 15200ms cut S1 -> S2 S3",
        "at 16s crash S1",
        "at 16s heal",
      ),
  },
  {
    title: "Drop a message",
    survives: "drop",
    lesson: "No single message matters. A majority is enough, and the sender tries again.",
    hint: hints.dropMessage,
  },
  {
    title: "Add a sixth server",
    survives: "join",
    lesson: "The list of members is an entry in the log, so the servers agree on it too.",
    hint: hints.growCluster,
  },
  {
    title: "Fool a leader's clock",
    lacks: slowClock,
    setting:
      "A lease is a promise to elect nobody else for 4 s, so the leader can answer reads alone.",
    effect: "Split also slows the leader's clock, so it misses the end of its lease.",
    excuse: "By its slow clock, its lease had not ended.",
    lesson: "With a correct clock, a lease ends before the others can elect a new leader.",
    hint: hints.readUnderLease,
    // A server that has just started promises nothing for one lease, and until its next tick.
    prepare: (text) =>
      text
        .replace("reads=index", "reads=index lease=4s")
        .replace("S1 leads", "after 4500ms S1 leads"),
  },
];

/** The title of a step's scenario, which identifies the step in a link. */
const scenarioTitle = (step: Step) => step.lacks?.name ?? step.title;

/** Returns the step to which a script belongs. Any other script belongs to the first step. */
export function stepOf({ title }: Script): Step {
  return steps.find((step) => title?.startsWith(scenarioTitle(step))) ?? steps[0]!;
}

/** Returns the script of a new cluster for a step. */
export function scriptOf(step: Step): Script {
  if (step === steps[0]) return Script.fresh();
  const { prepare, lacks } = step;
  return Script.fresh(scenarioTitle(step)).edited((beginning) => {
    const text = prepare?.(beginning) ?? beginning;
    if (!lacks) return text;
    // By default, a read counts as stale if its server has missed a write to any key. A visitor
    // must be able to see that the answer itself is wrong.
    const strict = text.replace("reads=index", "reads=index replies=value");
    return lacks.text ? strict.replace(...lacks.text) : strict;
  });
}
