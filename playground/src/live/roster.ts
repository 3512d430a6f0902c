// Turns a report into the nodes of the picture, and into the sentence below it.

import type { FrameNode } from "../engine/frame";
import type { Listing } from "../state/served-by";
import type { Health, MemberState, Report } from "./report";

/**
 * Returns all members, with their roles and broken links but without their logs. The report's word
 * is not taken for a node that is `disconnected` from the page.
 */
export function roster(
  { nodes, health, tour }: Report,
  disconnected: ReadonlySet<string>,
): FrameNode[] {
  const members = health?.members ?? [];
  // A node's list of traces comes from its flags, and may name nodes that have since been removed.
  const listed = tour || !members.length ? nodes.map((n) => n.name) : [];
  const names = [...new Set([...listed, ...members.map((m) => String(m.node))])];
  const indexOf = (node: number | undefined) => names.indexOf(String(node));
  return names.map((name, index) => {
    const listing = nodes.find((n) => n.name === name);
    const member = members.find((m) => indexOf(m.node) === index);
    const problems = health?.problems ?? [];
    const [role, title] = roleOf(listing, member, health, disconnected.has(name));
    const trouble = problems.find((p) => indexOf(p.node) === index && p.name !== "node_down");
    const isUp = role !== "stopped" && role !== "paused";
    const parts = [title, isUp && trouble?.name.replaceAll("_", " ")];
    if (listing?.pid && !parts[1]) parts.unshift(`process ${listing.pid}`);
    return {
      name,
      role: role === "follower" && trouble?.severity === "critical" ? "learner" : role,
      status: parts.filter(Boolean).join(" · "),
      cut: problems.filter((p) => indexOf(p.from) === index).map((p) => indexOf(p.to)),
      log: [],
    };
  });
}

function roleOf(
  listing: Listing | undefined,
  member: MemberState | undefined,
  health: Health | undefined,
  isDisconnected: boolean,
): [FrameNode["role"], string] {
  // Only `synod play` knows the processes. A node cannot tell a dead peer from a cut-off one.
  if (listing?.control && !listing.pid) return ["stopped", "stopped"];
  if (listing?.frozen) return ["paused", "frozen"];
  if (!member) return ["learner", "unknown"];
  if (!member.running) return ["stopped", "unreachable"];
  if (isDisconnected) return ["learner", "no answer"];
  const doubt = member.known ? "" : " · health unknown";
  if (member.node === health?.leader) return ["leader", `leader${doubt}`];
  if (member.witness) return ["follower", "witness"];
  if (member.replica) return ["learner", `replica${doubt}`];
  return member.voter ? ["follower", `follower${doubt}`] : ["learner", `learner${doubt}`];
}

/** Says who leads, and how many nodes are up. */
export function headline(report: Report, disconnected: ReadonlySet<string>): string {
  const nodes = roster(report, disconnected);
  const running = nodes.filter(({ role }) => role !== "stopped" && role !== "paused");
  if (!running.length)
    return nodes.length === 1 ? "The only node is stopped." : "All nodes are stopped.";
  if (!report.health) return "No node reports the cluster's health.";
  // The report may be older than this node's death, and then its leader and its count are too.
  const silent = running.find(({ name }) => disconnected.has(name));
  if (silent) return `Node ${silent.name} does not answer this page.`;

  const up = running.length;
  const leader = nodes.find(({ role }) => role === "leader");
  const count = `${up} of ${nodes.length} nodes ${up === 1 ? "is" : "are"} up`;
  // The others may well have a leader, if it is this node that is cut off.
  if (!leader) return `Node ${report.observer} knows no leader. In its view, ${count}.`;
  if (nodes.length === 1) return `Node ${leader.name} is the leader, and the only member.`;
  return `Node ${leader.name} is the leader, and ${count}.`;
}
