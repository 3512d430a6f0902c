// Adds a node to a scenario.

import type { Describe } from "../engine/abi";

/** The roles that can be added, each with the first letter of a generated node name. */
const INITIALS: Record<string, string> = {
  server: "S",
  proposer: "P",
  acceptor: "A",
  learner: "L",
  participant: "R",
  spare: "S",
  client: "C",
};

/** The roles that the run already has, and clients if its protocol serves them. */
export function addableRoles({ nodes, servesClients }: Describe): string[] {
  return Object.keys(INITIALS).filter(
    (role) => nodes.some((n) => n.roles.includes(role)) || (role === "client" && servesClients),
  );
}

/**
 * Adds a node to a scenario, and returns the scenario in canonical form and the node's name.
 * `chosen` is the index of the `case` section that is shown. If the node cannot be added, it throws
 * an Error that says why.
 */
export function addNode(
  text: string,
  chosen: number,
  role: string,
  nodes: Describe["nodes"],
): { text: string; name: string } {
  const lines = text.split("\n");
  const at = lastLine(lines, chosen, `${role}s`);
  const [, declared = "", comment = ""] = /^(.*?)(\s+#.*)?$/.exec(lines[at] ?? "")!;
  if (declared.includes("$"))
    throw new Error(`the ${role}s depend on a variable; edit the scenario's "each" line instead`);
  const last = nodes.findLast((n) => n.roles.includes(role))?.name;
  // A removed node can still be named in the comments that its steps became.
  const code = text.replace(/^#.*/gm, "");
  const words = new Set([...code.split(/[^\p{L}\p{N}_'-]+/u), ...nodes.map((n) => n.name)]);
  let name = successor(last ?? "", role);
  while (words.has(name)) name = successor(name, role);
  if (at >= 0) lines[at] = `${declared} ${name}${comment}`;
  else {
    // Nodes are numbered in the order of their lines, so a new role goes after the others.
    const roles = [...Object.keys(INITIALS).map((r) => `${r}s`), "coordinator"];
    const after = Math.max(...roles.map((r) => lastLine(lines, chosen, r)));
    lines.splice(after + 1, 0, `${role}s ${name}`);
  }
  return { text: lines.join("\n"), name };
}

/**
 * Returns the indexes of the lines that begin with `keyword`. It searches only the lines before the
 * first `case` section, and the section with the index `chosen`.
 */
export function linesOfCase(lines: string[], chosen: number, keyword: string): number[] {
  let section = -1;
  return lines.flatMap((line, i) => {
    const first = line.trim().split(/[ =]/)[0];
    if (first === "case") section++;
    return first === keyword && (section < 0 || section === chosen) ? [i] : [];
  });
}

/** Returns the last result of `linesOfCase`, which overrides the others, or -1. */
export function lastLine(lines: string[], chosen: number, keyword: string): number {
  return linesOfCase(lines, chosen, keyword).at(-1) ?? -1;
}

/** The name that continues a series: A3 is followed by A4, and B by C. */
function successor(name: string, role: string): string {
  if (/\d$/.test(name)) return name.replace(/\d+$/, (n) => String(BigInt(n) + 1n));
  if (/^[A-Ya-y]$/.test(name)) return String.fromCharCode(name.charCodeAt(0) + 1);
  return `${INITIALS[role]}1`;
}
