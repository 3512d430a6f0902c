// Adds a node to a scenario.

import type { Describe } from "../engine/abi";
import { reworded, settingOf, statementsOf } from "../engine/statements";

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
  const declaration = settingOf(text, `${role}s`, chosen);
  if (declaration?.hasVariables)
    throw new Error(`the ${role}s depend on a variable; edit the scenario's "each" line instead`);
  const last = nodes.findLast((n) => n.roles.includes(role))?.name;
  const words = statementsOf(text).flatMap((s) => s.words);
  const taken = new Set([...words, ...nodes.map((n) => n.name)]);
  let name = successor(last ?? "", role);
  while (taken.has(name)) name = successor(name, role);

  const lines = text.split("\n");
  if (declaration) lines[declaration.line - 1] = reworded(declaration, [declaration.text, name]);
  else {
    // Nodes are numbered in the order of their lines, so a new role goes after the others.
    const roles = [...Object.keys(INITIALS).map((r) => `${r}s`), "coordinator"];
    const after = Math.max(...roles.map((r) => settingOf(text, r, chosen)?.line ?? 0));
    lines.splice(after, 0, `${role}s ${name}`);
  }
  return { text: lines.join("\n"), name };
}

/** The name that continues a series: A3 is followed by A4, and B by C. */
function successor(name: string, role: string): string {
  if (/\d$/.test(name)) return name.replace(/\d+$/, (n) => String(BigInt(n) + 1n));
  if (/^[A-Ya-y]$/.test(name)) return String.fromCharCode(name.charCodeAt(0) + 1);
  return `${INITIALS[role]}1`;
}
