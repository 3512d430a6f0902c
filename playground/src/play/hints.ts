// The instructions of the steps. Each is derived from the cluster's state, so that it also leads
// back from a detour.

import type { Frame, FrameNode } from "../engine/frame";
import {
  addServer,
  damageDisk,
  hasCuts,
  isCutOff,
  isSlow,
  isUp,
  leaderOf,
  listed,
  members,
  visitorOf,
} from "./actions";
import type { Controller } from "./controller";
import type { Script } from "./script";
import { send } from "./store-form";

/** The next thing to do. */
export interface Hint {
  text: string;
  /** The servers to click, or the label of the button to press. They are highlighted. */
  servers?: FrameNode[];
  press?: "Write" | "Split" | "Heal";
  /** A button of its own, for an action that is not in the row of actions. */
  offer?: [label: string, act: (play: Controller) => unknown];
}

const stopped = (nodes: FrameNode[]) => nodes.filter((node) => !isUp(node));
const cutOff = (frame: Frame) => members(frame).filter((node) => isCutOff(frame, node));
const isRepairing = (node: FrameNode) => node.log.some((cell) => cell.lost);

const click = (text: string, servers: FrameNode[]): Hint => ({
  text: `${text}: click ${listed(servers)}.`,
  servers,
});

export const startAgain = (why: string): Hint => ({
  text: why,
  offer: ["Start again", (play) => play.start(play.step)],
});

export function watchShared(isPlaying: boolean): Hint {
  if (isPlaying) return { text: "Watch what happened in the shared run." };
  return {
    text: "Press Play or click a server to continue the run.",
    offer: ["Watch it happen", (play) => play.watch()],
  };
}

const damage = (text: string, { name }: FrameNode): Hint => ({
  text,
  offer: [`Damage ${name}'s disk`, (play) => play.act(() => damageDisk(name))],
});

function restartAll(frame: Frame): Hint | undefined {
  const all = stopped(members(frame));
  if (!all.length) return undefined;
  return click(`Restart the stopped ${all.length > 1 ? "servers" : "server"}`, all);
}

/** Leads back to a cluster that has a majority. It is undefined if this one has. */
function unstall(frame: Frame): Hint | undefined {
  if (!frame.stalled) return undefined;
  if (hasCuts(frame)) return { text: "Press Heal, to repair the network.", press: "Heal" };
  return restartAll(frame);
}

export function stopLeader(frame: Frame): Hint {
  const leader = leaderOf(frame);
  if (!leader) return unstall(frame) ?? { text: "Watch the others elect a new one." };
  return { text: "Click the server with the crown.", servers: [leader] };
}

function split(frame: Frame): Hint {
  // A split leaves a bare majority on one side, which cannot do without a stopped server.
  const restart = restartAll(frame);
  if (restart) return restart;
  if (hasCuts(frame)) return { text: "Press Heal, to start again.", press: "Heal" };
  if (!leaderOf(frame) || frame.stalled) return unstall(frame) ?? { text: "Wait for a leader." };
  return { text: "Press Split, to cut the leader off from the majority.", press: "Split" };
}

export function silenceLeader(frame: Frame): Hint {
  const leader = leaderOf(frame);
  if (frame.stalled || !hasCuts(frame) || (leader && !isCutOff(frame, leader)))
    return split(frame);
  return { text: "Nobody is told this time. Watch the others notice the silence." };
}

export function forgetVotes(frame: Frame): Hint {
  const majority = members(frame).filter((node) => !isCutOff(frame, node));
  if (!majority.length || !cutOff(frame).length) return split(frame);
  const knowing = majority.filter((node) => isUp(node) && node.log.some((c) => c.chosen));
  if (knowing.length) return click("Stop the whole majority", knowing);
  if (stopped(majority).length) return click("Restart them with empty disks", stopped(majority));
  return { text: "Watch them elect a leader and fill slot 1 again." };
}

export function stopMajority(frame: Frame): Hint {
  const [all, writing] = [members(frame), visitorOf(frame)?.writing];
  if (!frame.stalled && writing) return { text: "Watch your write complete." };
  if (!frame.stalled)
    return click("Stop most of the servers", all.filter(isUp).slice(Math.floor(all.length / 2)));
  if (!writing) return { text: "Now press Write.", press: "Write" };
  if (hasCuts(frame)) return unstall(frame)!;
  return click("Your write has to wait. Bring a server back", stopped(all).slice(0, 1));
}

export function dropMessage(frame: Frame, script: Script): Hint {
  if (!frame.stalled && script.lastStep("lose", frame.at))
    return { text: "You dropped it. Now watch the log grow anyway." };
  return (
    unstall(frame) ?? {
      text: "Click a message in flight, and drop it.",
      offer: ["Catch a message", (play) => play.catchMessage()],
    }
  );
}

/** `server` is a server that is cut off, but would still answer a read. */
function staleRead(frame: Frame, server: FrameNode | undefined): Hint {
  if (!server || frame.stalled) return split(frame);
  const { name, log } = server;
  const { waiting, writing, wrote } = visitorOf(frame) ?? {};
  if (writing) return { text: "Wait until the majority confirms your write." };
  if (waiting) return { text: "Watch the answer." };
  if (!wrote || log.some((cell) => cell.chosen && cell.label === wrote))
    return { text: `Press Write. ${name} will not learn the outcome.`, press: "Write" };
  return {
    text: `The majority has confirmed your write, but ${name} does not know that.`,
    offer: [`Read from ${name}`, (play) => send(play, "get", frame.nodes.indexOf(server))],
  };
}

export const readLocally = (frame: Frame) => staleRead(frame, cutOff(frame).find(isUp));

export function readUnderLease(frame: Frame): Hint {
  const isFooled = (node: FrameNode) =>
    node.role === "leader" && isSlow(node) && Boolean(node.lease?.left);
  return staleRead(frame, cutOff(frame).find(isFooled));
}

export function repairDisk(frame: Frame): Hint {
  const all = members(frame);
  const damaged = all.find(isRepairing);
  if (frame.stalled) return unstall(frame)!;
  if (!damaged) {
    const follower = all.filter((node) => node.role === "follower")[1] ?? all[0]!;
    return damage("Destroy every vote that a server has stored.", follower);
  }
  if (!isUp(damaged)) return click("Restart the damaged server", [damaged]);
  if (isCutOff(frame, damaged)) return split(frame);
  return { text: `Watch ${damaged.name} replace each “?” with a copy from its peers.` };
}

/** The run begins with x=4 confirmed. Of its three voters, only the stopped leader knows that. */
export function hideVote(frame: Frame): Hint {
  const all = members(frame);
  const vote = (node: FrameNode) => node.log.find((cell) => cell.label === "x=4");
  const voters = all.filter(vote);
  const running = voters.filter(isUp);
  if (voters.length > 3 || running.some((node) => vote(node)!.chosen))
    return startAgain("The other servers have learned of x=4, so it is safe now.");
  if (voters.length === 3)
    return damage(`Only ${listed(voters)} voted for x=4. Erase one vote.`, voters[2]!);
  if (running.length) return click("Stop the last running server that has x=4", running);
  const absent = stopped(all).filter((node) => !vote(node));
  if (absent.length) return click("Restart the servers that do not have x=4", absent);
  if (frame.stalled) return unstall(frame)!;
  if (visitorOf(frame)?.writing) return { text: "Watch what happens to slot 4." };
  return { text: "No running server knows of x=4. Press Write.", press: "Write" };
}

export function growCluster(frame: Frame): Hint {
  if (frame.stalled) return unstall(frame)!;
  if (frame.pending) return { text: "Watch the members agree to add it." };
  return {
    text: "The cluster can grow while it runs.",
    offer: ["Add a server", (play) => play.act(addServer)],
  };
}
