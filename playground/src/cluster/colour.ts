/** The class that gives a shape the colour of the node that owns its ballot; see cluster.css. */
export function colourOf(owner: number | undefined): string {
  return owner === undefined ? "owner-none" : `owner-${owner % 7}`;
}
