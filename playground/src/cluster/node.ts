// One node of the cluster view: its disc or box, with its role, election timer and votes.

import { nothing, type SVGTemplateResult, svg } from "lit-html";
import { type FrameNode, WHOLE } from "../engine/frame";
import { colourOf } from "./colour";
import { clientSize, type Geometry, type Place, shorten } from "./geometry";
import { fitted, lettersOf } from "./text-width";

const CROWN = "M-10 6 L-12 -6 L-5.5 -1 L0 -9 L5.5 -1 L12 -6 L10 6 Z";
/** How far a crown reaches above the center of its disc, as a share of the radius. */
export const CROWN_TOP = 0.71;
/** The most letters in the tag of an accepted value. */
const LONGEST_TAG = 14;
const PAUSE = "M-3.5 -6 V5 M3.5 -6 V5";
const POWER = "M0 -8 V-1 M-4.6 -5 A6.8 6.8 0 1 0 4.6 -5";

/** The disc of a server, drawn around the origin. */
export function serverDisc(
  node: FrameNode,
  g: Geometry,
  reducedMotion: boolean,
): SVGTemplateResult {
  const r = g.radius * (node.outsider ? 0.75 : 1);
  const name = shorten(node.name, 10);
  const badge = `translate(0 ${-r * 0.52}) scale(${r / 48})`;
  return svg`
    <circle class="halo" r=${r + (g.compact ? 7 : 12)} />
    <circle class="disc" r=${r} />
    ${timer(node, r + (g.compact ? 4 : 6), reducedMotion)}
    ${node.role === "leader" ? svg`<path class="crown" d=${CROWN} transform=${badge} />` : nothing}
    ${node.role === "stopped" ? svg`<path class="power" d=${POWER} transform=${badge} />` : nothing}
    ${node.role === "paused" ? svg`<path class="power" d=${PAUSE} transform=${badge} />` : nothing}
    <text class="name" y=${r * 0.04} font-size=${r * Math.min(0.54, 2.7 / name.length)}
      .textContent=${name}></text>
    ${node.votes ? votes(node.votes, r) : nothing}`;
}

/** Draws the value that an acceptor has accepted, as a tag on the lower edge of its disc. */
export function acceptedTag(
  { accepted }: FrameNode,
  place: Place,
  g: Geometry,
): SVGTemplateResult | typeof nothing {
  if (!accepted) return nothing;
  const [letter, height] = g.compact ? [7.4, 16] : [8.8, 22];
  // The tag must reach neither the next node's tag, nor the details beside its own node.
  const isBeside = place.side === "left" || place.side === "right";
  const room = Math.max(2.5 * g.radius, isBeside ? 0 : place.space - height);
  const text = fitted(accepted.value, Math.min(Math.floor(room / letter), LONGEST_TAG));
  const width = Math.round(lettersOf(text) * letter + height * 0.6);
  const [x, y] = [place.x, place.y + g.radius - height / 4].map(Math.round);
  return svg`<g class="accepted ${colourOf(accepted.owner)}" transform="translate(${x} ${y})">
    <rect x=${-width / 2} y=${-height / 2} width=${width} height=${height} rx="5" />
    <text .textContent=${text}></text>
  </g>`;
}

/** Draws the election timer: a ring that empties while a follower hears nothing from a leader. */
function timer(
  node: FrameNode,
  r: number,
  reducedMotion: boolean,
): SVGTemplateResult | typeof nothing {
  if (node.timer === undefined) return nothing;
  // Each change repaints the whole node, so the ring moves in steps even with full animation.
  const steps = reducedMotion ? 2 : 60;
  const left = Math.ceil((steps * node.timer) / WHOLE) / steps;
  const angle = 2 * Math.PI * Math.min(left, 0.999);
  const end = `${(r * Math.sin(angle)).toFixed(2)} ${(-r * Math.cos(angle)).toFixed(2)}`;
  const arc = left ? `M0 ${-r}A${r} ${r} 0 ${left > 0.5 ? 1 : 0} 1 ${end}` : "";
  return svg`<circle class="track ${left ? "" : "expired"}" r=${r} />
    <path class="timer" d=${arc} />`;
}

/** Draws one dot for each vote that a quorum needs, and fills those already received. */
function votes({ have, need }: { have: number; need: number }, r: number): SVGTemplateResult {
  const gap = r * 0.27;
  return svg`${Array.from(
    { length: need },
    (_, i) => svg`<circle class="vote ${i < have ? "cast" : ""}" r=${r * 0.09}
      cx=${(i - (need - 1) / 2) * gap} cy=${r * 0.55} />`,
  )}`;
}

/** The box of a client, drawn around the origin. */
export function clientBox(node: FrameNode, g: Geometry): SVGTemplateResult {
  const { width, height } = clientSize(g);
  return svg`
    <rect class="box" x=${-width / 2} y=${-height / 2} width=${width} height=${height} rx="8" />
    <text class="name" .textContent=${shorten(node.name, 8)}></text>`;
}
