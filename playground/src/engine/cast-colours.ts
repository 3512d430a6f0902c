// A node's color normally follows from its place in the scenario. The people and servers of the
// course appear in many scenarios, in different places, so their colors follow from their names.

/** The cast, in the order of the hues that nodes can have. */
const CAST = ["Ann", "Ben", "You", "Oslo", "Lima", "Rome", "Cleo"];

/** Returns the color of each node, counting from 0, or undefined if the run has another cast. */
export function castColours(nodes: { name: string }[]): number[] | undefined {
  // Play has a client called You too, and its runs must keep their colors in the Workbench.
  if (!nodes.some(({ name }) => name !== "You" && CAST.includes(name))) return undefined;
  const colours = nodes.map(({ name }) => CAST.indexOf(name));
  const free = [...CAST.keys()].filter((colour) => !colours.includes(colour));
  return colours.map((colour, n) => (colour >= 0 ? colour : (free.shift() ?? n % CAST.length)));
}
