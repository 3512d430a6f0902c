// The lease, the clock and the disk of a node.

import { type SVGTemplateResult, svg } from "lit-html";
import { type Cluster, type FrameNode, WHOLE } from "../engine/frame";
import { colourOf } from "./colour";
import { GAUGE_LINES, type Geometry, type Size, shorten, showsClock } from "./geometry";

export interface Gauge {
  /** The gauge in words, for screen readers. */
  text: string;
  /** Its height, in lines of text. */
  lines: number;
  /** Draws the gauge, with the origin at its top left corner. */
  draw(size: Size): SVGTemplateResult;
}

export function gaugesOf(cluster: Cluster, node: FrameNode, g: Geometry): Gauge[] {
  return [
    node.lease && lease(cluster, node, g),
    showsClock(node, g.detailed) && clock(node.clock!, g),
    (node.stored || node.disk) && disk(node, g),
  ].flatMap((gauge) => gauge || []);
}

const duration = (ms: number) => (ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`);

/** A bar that empties as the lease runs out. */
function lease({ nodes }: Cluster, node: FrameNode, g: Geometry): Gauge {
  const { holder, colour = holder, left, length } = node.lease!;
  const owner = nodes[holder ?? -1];
  // After a start, a server honors any lease that it may have granted before.
  const grant = owner ? `${g.compact ? "for" : "granted to"} ${shorten(owner.name, 6)}` : "waits";
  const title = owner === node ? (g.compact ? "lease" : "holds lease") : grant;
  const text = left ? `${title}: ${duration(left)}` : owner ? "lease expired" : "no lease";
  const own = owner === node ? "own" : "";
  const draw = ({ width, height }: Size) =>
    svg`<g class="gauge lease ${own} ${colourOf(left ? colour : undefined)}">
      <rect width=${width} height=${height} rx="4" />
      <rect class="left" width=${Math.round(width * Math.min(left / length, 1))} height=${height}
        rx="4" />
      <text x=${width / 2} y=${height / 2} .textContent=${text}></text>
    </g>`;
  return { text, lines: GAUGE_LINES.lease, draw };
}

/** A dial with the node's own time, and its speed if that is wrong. */
function clock({ now, rate }: { now: number; rate: number }, g: Geometry): Gauge {
  const speed = `${(100 * rate) / WHOLE}%${g.compact ? "" : " speed"}`;
  const text = rate === WHOLE ? `clock ${duration(now)}` : `${duration(now)} · ${speed}`;
  // Recorded runs last a fraction of a second, and Play lasts minutes.
  const turn = Math.round((360 * now) / (g.detailed ? 400 : 12_000)) % 360;
  const draw = ({ height }: Size) => {
    const r = height / 2 - 1;
    return svg`<g class="gauge local-clock ${rate === WHOLE ? "" : "skewed"}"
      transform="translate(${r + 1} ${height / 2})">
      <circle r=${r} /><path d="M0 0V${2 - r}" transform="rotate(${turn})" />
      <text x=${r + 6} .textContent=${text}></text>
    </g>`;
  };
  return { text, lines: GAUGE_LINES.clock, draw };
}

/** A cylinder that lists what would survive a crash. */
function disk({ stored, disk: condition }: FrameNode, g: Geometry): Gauge {
  const title = { unsynced: "disk: not synced", wiped: "new disk", durable: "on disk" }[
    condition ?? "durable"
  ];
  const { used, promised, accepted, value } = stored ?? {};
  const ballots = [promised && `promise ${promised}`, used && `ballot ${used}`];
  const vote = [value && shorten(value, 9), accepted && `in ${accepted}`].filter(Boolean);
  const contents = [
    ballots.filter(Boolean).join(", "),
    vote.length ? `${g.compact ? "" : "vote: "}${vote.join(" ")}` : "",
  ].filter(Boolean);
  if (stored && !contents.length) contents.push("nothing");
  const draw = ({ width, height }: Size) => {
    const [rx, ry] = [width / 2, g.text.height * 0.55];
    const middle = ry + height / 2;
    const body = `M0 ${ry}V${height - ry}A${rx} ${ry} 0 0 0 ${width} ${height - ry}V${ry}`;
    const letters = Math.floor(width / (0.85 * g.text.width));
    return svg`<g class="gauge disk ${condition ?? ""}">
      <path d=${body} /><ellipse cx=${rx} cy=${ry} rx=${rx} ry=${ry} />
      <text class="lid" x=${rx} y=${ry} .textContent=${title}></text>
      ${contents.map(
        (text, i) => svg`<text x=${rx}
          y=${middle - 1 + (i - (contents.length - 1) / 2) * g.text.height * 0.9}
          .textContent=${shorten(text, letters)}></text>`,
      )}
    </g>`;
  };
  const lines = stored ? GAUGE_LINES.stored : GAUGE_LINES.disk;
  return { text: [title, ...contents].join(", "), lines, draw };
}
