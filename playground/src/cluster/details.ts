// The block beside a node: its status, its lines of state, its gauges and its log.

import { type SVGTemplateResult, svg } from "lit-html";
import type { Cluster, FrameNode } from "../engine/frame";
import { colourOf } from "./colour";
import { gaugesOf } from "./gauges";
import { type Box, clamp, clientSize, detailsHeight, type Geometry, wrap } from "./geometry";
import { logView, tilesOf, widthOf } from "./log";
import { fitted, lettersOf } from "./text-width";

/** Returns the details of node `n`, and the box that they cover. */
export function details(
  cluster: Cluster,
  n: number,
  g: Geometry,
): { box: Box; view: SVGTemplateResult } {
  const [node, place] = [cluster.nodes[n]!, g.places[n]!];
  const isClient = node.role === "client";
  const lines = linesOf(node, g, Math.floor(place.space / g.text.width));
  const gauges = gaugesOf(cluster, node, g);
  const tiles = tilesOf(cluster, node, g);
  /** The number of lines above gauge i. */
  const above = (i: number) =>
    gauges.slice(0, i).reduce((sum, gauge) => sum + gauge.lines, lines.length);
  const hasLog = !isClient && !node.upper && !node.logUnknown;
  const height = detailsHeight(hasLog ? g : { ...g, cells: 0 }, above(gauges.length) - 1);
  const gaugeWidth = Math.min(place.space - 4, g.compact ? 104 : node.stored ? 140 : 160);
  const width = Math.max(
    widthOf(tiles, g),
    gauges.length ? gaugeWidth : 0,
    ...lines.map(({ text }) => lettersOf(text) * g.text.width * 0.92),
  );

  const client = clientSize(g);
  const gapX = (isClient ? client.width / 2 : g.radius + 8) + 10;
  const gapY = (isClient ? client.height / 2 : g.radius + 6) + (g.compact ? 2 : 6);
  const centre = clamp(place.x, width / 2 + 2, g.width - width / 2 - 2);
  const beside = clamp(place.y + (place.drop ?? 0) - height / 2, 2, g.height - height);
  // `before` is the share of a part's width that lies to the left of x.
  const { x, y, anchor, before } = {
    left: { x: place.x - gapX, y: beside, anchor: "end", before: 1 },
    right: { x: place.x + gapX, y: beside, anchor: "start", before: 0 },
    above: { x: centre, y: place.y - gapY - height, anchor: "middle", before: 0.5 },
    below: { x: centre, y: place.y + gapY, anchor: "middle", before: 0.5 },
  }[place.side];
  const corner = (wide: number, line: number) =>
    `translate(${-before * wide} ${line * g.text.height + (g.compact ? 1 : 3)})`;

  const view = svg`<g class="beside ${node.role} ${colourOf(node.owner)}" data-node=${node.name}
    transform="translate(${x} ${y})">
    <g class="details" data-node=${node.name}>
      ${lines.map(
        ({ text, kind }, i) => svg`<text class=${kind} y=${(i + 0.5) * g.text.height}
          text-anchor=${anchor} .textContent=${text}></text>`,
      )}
    </g>
    ${gauges.map(
      (gauge, i) => svg`<g transform=${corner(gaugeWidth, above(i))}>
        ${gauge.draw({ width: gaugeWidth, height: (gauge.lines - 0.2) * g.text.height })}
      </g>`,
    )}
    <g transform=${corner(widthOf(tiles, g), above(gauges.length))}>
      ${hasLog ? logView(tiles, g, place) : []}
    </g>
  </g>`;
  return { box: { x: x + (0.5 - before) * width, y: y + height / 2, width, height }, view };
}

function linesOf(node: FrameNode, g: Geometry, fits: number): { text: string; kind: string }[] {
  // A narrow view can fit only the last part of a status such as "follower · timed out".
  const status =
    node.status.length > 18 && g.compact ? node.status.split(" · ").at(-1)! : node.status;
  const parts = node.role === "client" ? wrap(status, fits) : [status];
  return [
    ...parts.filter(Boolean).map((text) => ({ text, kind: "status" })),
    ...(node.rows ?? []).flatMap((row) =>
      wrap(row.text, fits).map((line) => ({
        text: fitted(line, fits),
        kind: row.fresh ? "row fresh" : "row",
      })),
    ),
  ];
}

/** Describes a node for screen readers. */
export function describeNode(cluster: Cluster, node: FrameNode, g: Geometry): string {
  // These roles only choose a shape. A node that is drawn as stopped may just be unreachable.
  const prefersStatus = ["server", "learner", "stopped", "paused"].includes(node.role);
  const facts = [prefersStatus && node.status ? node.status : node.role];
  if (node.outsider && !facts.includes("not a member")) facts.push("not a member");
  // In Play, leases and clocks change in every frame, which a screen reader cannot follow.
  const gauges = g.detailed ? gaugesOf(cluster, node, g) : [];
  facts.push(...[...(node.rows ?? []), ...gauges].map(({ text }) => text));
  const log = node.log.slice(-3).map(({ label, kind, chosen, lost, contested, ballot }) => {
    if (lost) return "a lost entry";
    const name = kind === "noop" ? "an empty entry" : label;
    const entry = contested && ballot ? `${name} from ballot ${ballot}` : name;
    return chosen ? entry : `${entry} not yet chosen`;
  });
  if (g.cells && node.role !== "client" && !node.logUnknown)
    facts.push(log.length ? `its log ends with ${log.join(", ")}` : "its log is empty");
  return facts.join("; ");
}
