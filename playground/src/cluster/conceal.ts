import type { Cluster, FrameNode } from "../engine/frame";

/** Replaces the state of the named nodes with "?", and removes anything that would reveal it. */
export function conceal(cluster: Cluster, names: string[]): Cluster {
  if (!names.length) return cluster;
  const concealed = (n: number) => names.includes(cluster.nodes[n]!.name);
  const nodes = cluster.nodes.map((node, n): FrameNode => {
    if (!concealed(n)) return node;
    const { name, cut, upper = false, hidden = false } = node;
    const rows = [{ text: "?", fresh: false }];
    return { name, cut, upper, hidden, role: "server", status: "", rows, log: [] };
  });
  const messages = cluster.messages.filter((m) => !m.lost && !concealed(m.from));
  return { ...cluster, nodes, messages, quorums: [] };
}
