// One node of the cluster view: its role, its election timer, its status and its log.

import { nothing, type SVGTemplateResult, svg } from "lit-html";
import { type FrameNode, WHOLE } from "../engine/frame";
import { colourOf } from "./colour";
import { clamp, type Geometry, type Place } from "./geometry";

const CROWN = "M-10 6 L-12 -6 L-5.5 -1 L0 -9 L5.5 -1 L12 -6 L10 6 Z";
const POWER = "M0 -8 V-1 M-4.6 -5 A6.8 6.8 0 1 0 4.6 -5";

/** Shortens a text to so many characters. */
export function shorten(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}

/** The disc of a server, drawn around the origin. */
export function serverDisc(node: FrameNode, g: Geometry, still: boolean): SVGTemplateResult {
  const r = g.radius;
  const badge = `translate(0 ${-r * 0.52}) scale(${r / 48})`;
  return svg`
    <circle class="halo" r=${r + (g.compact ? 7 : 12)} />
    <circle class="disc" r=${r} />
    ${timer(node, r + (g.compact ? 4 : 6), still)}
    ${node.role === "leader" ? svg`<path class="crown" d=${CROWN} transform=${badge} />` : nothing}
    ${node.role === "stopped" ? svg`<path class="power" d=${POWER} transform=${badge} />` : nothing}
    <text class="name" y=${r * 0.04} font-size=${r * 0.54} .textContent=${node.name}></text>
    ${node.votes ? votes(node.votes, r) : nothing}`;
}

/** A ring that empties while a follower hears nothing from a leader. */
function timer(node: FrameNode, r: number, still: boolean): SVGTemplateResult | typeof nothing {
  if (node.timer === undefined) return nothing;
  // Each change repaints the whole node, so the ring moves in steps even when motion is welcome.
  const steps = still ? 2 : 60;
  const left = Math.ceil((steps * node.timer) / WHOLE) / steps;
  const angle = 2 * Math.PI * Math.min(left, 0.999);
  const end = `${(r * Math.sin(angle)).toFixed(2)} ${(-r * Math.cos(angle)).toFixed(2)}`;
  const arc = left ? `M0 ${-r}A${r} ${r} 0 ${left > 0.5 ? 1 : 0} 1 ${end}` : "";
  return svg`<circle class="track ${left ? "" : "expired"}" r=${r} />
    <path class="timer" d=${arc} />`;
}

/** One dot for each vote that a quorum needs. */
function votes({ have, need }: { have: number; need: number }, r: number): SVGTemplateResult {
  const gap = r * 0.27;
  return svg`${Array.from(
    { length: need },
    (_, i) => svg`<circle class="vote ${i < have ? "cast" : ""}" r=${r * 0.09}
      cx=${(i - (need - 1) / 2) * gap} cy=${r * 0.55} />`,
  )}`;
}

/** The status and the newest slots of a server, beside its disc. */
export function serverDetails(node: FrameNode, g: Geometry, place: Place): SVGTemplateResult {
  const { width, height } = g.cell;
  const log = node.log.slice(-g.cells);
  const logWidth = log.length * width;
  const gap = g.radius + 18;
  const half = (g.cells * width) / 2 + 4;
  const centre = clamp(place.x, half, g.width - half);
  const { x, y, anchor, logX } = {
    left: { x: place.x - gap, y: place.y - 12, anchor: "end", logX: -logWidth },
    right: { x: place.x + gap, y: place.y - 12, anchor: "start", logX: 0 },
    above: { x: centre, y: place.y - gap - 11, anchor: "middle", logX: -logWidth / 2 },
    below: { x: centre, y: place.y + gap + 2, anchor: "middle", logX: -logWidth / 2 },
  }[place.side];
  // A narrow view has room for only one part of "follower · timed out".
  const status =
    g.compact && node.status.length > 18 ? node.status.split(" · ").at(-1) : node.status;
  return svg`<g class="details ${node.role} ${colourOf(node.owner)}"
    transform="translate(${x} ${y})">
    <text class="status" y=${g.compact ? -6 : -12} text-anchor=${anchor}
      .textContent=${status}></text>
    ${log.map(
      (cell, i) => svg`<g class="cell ${cell.chosen ? "chosen" : ""} ${colourOf(cell.owner)}"
        transform="translate(${logX + (i + 0.5) * width} ${height / 2 + 1})">
        <rect x=${1.5 - width / 2} y=${-height / 2} width=${width - 3} height=${height} rx="5" />
        <text .textContent=${shorten(cell.label, g.compact ? 4 : 5)}></text>
        <text class="slot" y=${height / 2 + 10} .textContent=${g.compact ? "" : cell.slot}></text>
      </g>`,
    )}
  </g>`;
}

/** A client and its last request, drawn around the origin. */
export function client(node: FrameNode, g: Geometry): SVGTemplateResult {
  const [width, height] = g.compact ? [50, 26] : [76, 40];
  return svg`
    <rect x=${-width / 2} y=${-height / 2} width=${width} height=${height} rx="8" />
    <text class="name" .textContent=${node.name}></text>
    <text class="status" y=${height / 2 + (g.compact ? 10 : 15)} text-anchor="middle"
      .textContent=${shorten(node.status, g.compact ? 13 : 20)}></text>`;
}

/** What a screen reader says of a server. */
export function describeServer(node: FrameNode): string {
  const log = node.log.slice(-3).map((c) => (c.chosen ? c.label : `${c.label} not yet chosen`));
  return `${node.role}; ${log.length ? `its log ends with ${log.join(", ")}` : "its log is empty"}`;
}
