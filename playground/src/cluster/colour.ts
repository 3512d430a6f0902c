import { RED_OWNER } from "../engine/frame";

/** Returns the CSS class that colors a shape by the node that owns its ballot; see cluster.css. */
export function colourOf(owner: number | undefined): string {
  if (owner === RED_OWNER) return "owner-red";
  return owner === undefined ? "owner-none" : `owner-${owner % 7}`;
}
