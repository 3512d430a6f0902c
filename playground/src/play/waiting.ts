// The visitor's requests that the cluster has not completed, and what they are waiting for.

import type { Frame, FrameNode } from "../engine/frame";
import { isCutOff, isUp, leaderOf, listed, members, servers, visitorOf } from "./actions";
import type { Script } from "./script";

/** Returns the members that the visitor last asked for, unless the cluster has them by now. */
export function wantedMembers(frame: Frame, script: Script): FrameNode[] | undefined {
  const names = script.lastStep("members", frame.at)?.nodes;
  const wanted = servers(frame).filter((node) => names?.includes(node.name));
  const differs = servers(frame).some((node) => Boolean(node.member) !== wanted.includes(node));
  return wanted.length && differs ? wanted : undefined;
}

/** Says which requests are waiting, and why. It returns "" if none is. */
export function describeWaiting(frame: Frame, script: Script): string {
  const wanted = wantedMembers(frame, script) ?? members(frame);
  const joining = wanted.filter((node) => !node.member);
  const leaving = members(frame).filter((node) => !wanted.includes(node));
  const requests = [
    visitorOf(frame)?.waiting && "your request",
    joining.length && `adding ${listed(joining)}`,
    leaving.length && `removing ${listed(leaving)}`,
  ].filter(Boolean);
  return requests.length ? `${obstacle(frame, joining)}: ${requests.join(", ")}.` : "";
}

function obstacle(frame: Frame, joining: FrameNode[]): string {
  const leader = leaderOf(frame);
  if (frame.stalled) return "Waiting for a majority";
  if (!leader || isCutOff(frame, leader)) return "Waiting for a new leader";
  const absent = joining.filter((node) => !isUp(node) || node.cut.includes(frame.leader!));
  return absent.length ? `Waiting, with ${listed(absent)} out of reach` : "In progress";
}
