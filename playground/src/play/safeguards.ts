// The safeguards that a visitor can take away. Each switch changes only the simulated environment
// of the replica, through ordinary lines of the scenario.

import type { Frame, FrameNode } from "../engine/frame";
import { hasCuts, isCutOff, isSlow, isUp, listed, members, visitorOf } from "./actions";
import { Script } from "./script";

/** The next thing to do in a challenge. `step` counts from 1 to STEPS. */
export interface Hint {
  step: number;
  text: string;
}

export const STEPS = 3;

export interface Safeguard {
  /** The label of the switch. It is also the scenario's title, which identifies it in a link. */
  name: string;
  effect: string;
  goal: string;
  /** Why the guarantee holds with the safeguard. */
  lesson: string;
  /** Changes the starting scenario, with or without the safeguard. */
  prepare?(text: string): string;
  /** Takes the safeguard out of the starting scenario. */
  weaken?(text: string): string;
  /** Derives the hint from the cluster's state, so that it also leads back from a detour. */
  hint(frame: Frame): Hint;
}

export const forgetfulDisks: Safeguard = {
  name: "Disks forget on restart",
  effect: "A server restarts without its promises and votes, and does not know it.",
  goal: "Get two values chosen in one slot",
  lesson: "A restarted server remembers its votes, so a new leader finds every chosen value.",
  weaken: (text) => text.replace("S1 leads", "disk S1..S7 lies\nS1 leads"),
  hint(frame) {
    const majority = members(frame).filter((node) => !isCutOff(frame, node));
    if (!majority.length || !cutOff(frame).length) return splitHint(frame);
    const knowing = majority.filter((node) => isUp(node) && node.log.some((c) => c.chosen));
    if (knowing.length)
      return { step: 2, text: `Stop the whole majority: click ${listed(knowing)}.` };
    const stopped = majority.filter((node) => !isUp(node));
    const text = stopped.length
      ? `Restart them with empty disks: click ${listed(stopped)}.`
      : "Watch them elect a leader and fill slot 1 again.";
    return { step: 3, text };
  },
};

export const localReads: Safeguard = {
  name: "Reads ask nobody",
  effect: "A server answers a read from its own copy, without asking a majority.",
  goal: "Read a stale value",
  lesson: "A server answers a read only after a majority confirms that its copy is up to date.",
  weaken: (text) => text.replace("reads=index", "reads=local"),
  hint: (frame) => staleReadHint(frame, cutOff(frame).find(isUp)),
};

export const slowClock: Safeguard = {
  name: "Slow clock under a lease",
  effect: "A lease lets the leader answer reads alone for 4 s. Split also slows its clock to 1%.",
  goal: "Get a stale read from a leader",
  lesson: "With a correct clock, a lease ends before the others can elect a new leader.",
  // A server that has just started promises nothing for one lease, and until its next tick.
  prepare: (text) =>
    text
      .replace("reads=index", "reads=index lease=4s")
      .replace("S1 leads", "after 4500ms S1 leads"),
  hint(frame) {
    const isFooled = (node: FrameNode) =>
      node.role === "leader" && isSlow(node) && Boolean(node.lease?.left);
    return staleReadHint(frame, cutOff(frame).find(isFooled));
  },
};

export const safeguards = [forgetfulDisks, localReads, slowClock];

/** Returns the safeguard that a script lacks, if there is one. */
export const missingFrom = (script: Script) => safeguards.find((s) => s.name === script.title);

/** Returns the script of a new cluster that lacks a safeguard. */
export function without(safeguard: Safeguard): Script {
  return Script.fresh((beginning) => {
    const text = prepared(safeguard, beginning).replace(/^title .*/, `title ${safeguard.name}`);
    return safeguard.weaken?.(text) ?? text;
  });
}

/** Returns a script with the same actions at the same times, and with the safeguard in place. */
export function restored(safeguard: Safeguard, broken: Script): Script {
  let script = Script.fresh((beginning) => prepared(safeguard, beginning));
  for (const { at, step } of broken.actions)
    if (!step.startsWith("clock ")) script = script.with(at, [step]);
  return script;
}

function prepared(safeguard: Safeguard, beginning: string): string {
  // By default, a read counts as stale if its server has missed a write to any key. A visitor must
  // be able to see that the answer itself is wrong.
  const text = beginning.replace("reads=index", "reads=index replies=value");
  return safeguard.prepare?.(text) ?? text;
}

const cutOff = (frame: Frame) => members(frame).filter((node) => isCutOff(frame, node));

function splitHint(frame: Frame): Hint {
  if (hasCuts(frame)) return { step: 1, text: "Press Heal, to start again." };
  if (frame.stalled) return { step: 1, text: "Restart the stopped servers." };
  if (frame.leader === undefined) return { step: 1, text: "Wait for a leader." };
  return { step: 1, text: "Press Split, to cut the leader off from the majority." };
}

/** `server` is a server that is cut off, but would still answer a read. */
function staleReadHint(frame: Frame, server: FrameNode | undefined): Hint {
  if (!server || frame.stalled) return splitHint(frame);
  const { status = "", waiting, wrote } = visitorOf(frame) ?? {};
  if (waiting && status.startsWith("read ")) return { step: 3, text: "Watch the answer." };
  if (waiting) return { step: 2, text: "Wait until the majority confirms your write." };
  if (!wrote) return { step: 2, text: `Press Write. ${server.name} will not learn the outcome.` };
  if (server.log.some((cell) => cell.chosen && status === `wrote ${cell.label}`))
    return { step: 2, text: `${server.name} has that value already. Write a different one.` };
  return { step: 3, text: `Open the menu (…) on ${server.name}, and send your read there.` };
}
