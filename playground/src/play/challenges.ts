// The "Things to try" list. A challenge is checked off when the cluster reaches the state that it
// describes, no matter how the visitor got there.

import { isCut } from "../cluster/view";
import { type Frame, WHOLE } from "../engine/frame";
import { members, visitorOf } from "./actions";

export interface Challenge {
  title: string;
  how: string;
  isMet(frame: Frame): boolean;
}

export const challenges: Challenge[] = [
  {
    title: "Stop the leader",
    how: "Click the server with the crown, and watch the others elect a new one.",
    isMet: ({ nodes, leader }) =>
      leader !== undefined &&
      nodes.some((node, i) => node.role === "stopped" && node.owner === i),
  },
  {
    title: "Write a key",
    how: "Press Write, and follow your value into the logs.",
    isMet: (frame) => visitorOf(frame)?.wrote ?? false,
  },
  {
    title: "Stop a majority, then write",
    how: "Your write has to wait until you restart enough servers.",
    isMet: (frame) => Boolean(frame.stalled && visitorOf(frame)?.waiting),
  },
  {
    title: "Split the network",
    how: "Restart all servers and press Split. Only the larger side can have a leader.",
    isMet(frame) {
      const { leader, nodes } = frame;
      if (leader === undefined) return false;
      const apart = nodes.filter((node, i) => node.member && isCut(frame, leader, i)).length;
      return !frame.stalled && apart >= 2 && 2 * apart < members(frame).length;
    },
  },
  {
    title: "Drop a message",
    how: "Click a message in flight, or press Catch a message.",
    isMet: (frame) =>
      frame.messages.some((m) => m.lost && m.position < WHOLE && !isCut(frame, m.from, m.to)),
  },
  {
    title: "Add a sixth server",
    how: "Press Add a server. It catches up with the log before it can vote.",
    isMet: (frame) => members(frame).length >= 6,
  },
];
