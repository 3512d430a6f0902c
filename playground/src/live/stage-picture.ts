// Turns one stage of an election into the input of the cluster view, at any moment of its replay.

import { type Cluster, type FrameMessage, type FrameNode, WHOLE } from "../engine/frame";
import type { Election, Stage, StageNode } from "../model/election";
import { printable } from "./sentence";

/** How long a message takes to reach the place at which it stays, so that it can be read. */
const TRAVEL_MS = 1100;
const RESTING_PLACE = 0.6 * WHOLE;
/** A stage lasts long enough to read its caption. */
const GLANCE_MS = 1200;
const MS_PER_LETTER = 24;
/** The cluster view stacks longer labels, and then draws empty slots too. */
const LONGEST_CELL = 12;

const ROLES = new Map<string, FrameNode["role"]>([
  ["leader", "leader"],
  ["candidate", "candidate"],
  ["follower", "follower"],
  ["stopped", "stopped"],
  ["silent", "paused"],
]);

/** Returns how long the messages of a stage move. The answers leave after the requests. */
export function motionOf({ messages }: Stage): number {
  return new Set(messages.map(({ answer }) => answer)).size * TRAVEL_MS;
}

export function durationOf(stage: Stage): number {
  const reading = GLANCE_MS + MS_PER_LETTER * (stage.sentence.length + stage.detail.length);
  return Math.max(reading, motionOf(stage) + GLANCE_MS);
}

/** Returns the picture of a stage, a number of milliseconds after its beginning. */
export function stagePicture({ stages }: Election, index: number, elapsed: number): Cluster {
  const stage = stages[index]!;
  const names = stage.nodes.map(({ name }) => name);
  const ownerOf = (name: string) => (names.includes(name) ? names.indexOf(name) : undefined);

  // A node must not wear the crown before the promises that elect it have reached it.
  const awaitsAnswers = elapsed < motionOf(stage) && stage.messages.some(({ answer }) => answer);
  const earlier = (awaitsAnswers && stages[index - 1]?.nodes) || [];
  const nodes = stage.nodes.map((node) => {
    const shown = earlier.find(({ name }) => name === node.name) ?? node;
    return frameNode(shown, ownerOf(shown.owner));
  });

  const messages = stage.messages.flatMap((message, id): FrameMessage[] => {
    const leaves = message.answer ? motionOf(stage) - TRAVEL_MS : 0;
    if (elapsed < leaves) return [];
    const part = Math.min((elapsed - leaves) / TRAVEL_MS, 1);
    const frameMessage = {
      id,
      from: names.indexOf(message.from),
      to: names.indexOf(message.to),
      owner: ownerOf(message.owner),
      label: printable(message.label),
      answer: message.answer,
      lost: message.fate === "lost" && part === 1,
      held: message.fate === "late" && part === 1,
      position: part * RESTING_PLACE,
    };
    return [frameMessage];
  });
  return { nodes, messages, longestCell: LONGEST_CELL };
}

function frameNode(node: StageNode, owner: number | undefined): FrameNode {
  const { name, status, slot, entry, chosen } = node;
  return {
    name,
    role: ROLES.get(node.role) ?? "learner",
    status,
    owner,
    cut: [],
    log: slot ? [{ slot, label: printable(entry), owner, chosen }] : [],
  };
}
