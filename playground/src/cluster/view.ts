// The cluster view: servers on a ring, the links between them, and the messages in flight. It is a
// pure function of one frame, and knows no protocol. The caller decides what a click means.

import { html, nothing, type SVGTemplateResult, svg, type TemplateResult } from "lit-html";
import { repeat } from "lit-html/directives/repeat.js";
import type { Frame, FrameMessage, FrameNode } from "../engine/frame";
import { colourOf } from "./colour";
import { along, type Geometry, messagePoint, type Point } from "./geometry";
import { client, describeServer, serverDetails, serverDisc } from "./node";

export interface ClusterOptions {
  /** Whether the view steps from state to state, for people who prefer reduced motion. */
  still: boolean;
  /** The id of a highlighted message. */
  selected: number | undefined;
  onServer(node: number): void;
  onLink(a: number, b: number): void;
  onMessage(id: number): void;
}

const at = ({ x, y }: Point) => `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
const line = (a: Point, b: Point) => `M${a.x} ${a.y}L${b.x} ${b.y}`;

export function clusterView(frame: Frame, g: Geometry, options: ClusterOptions): TemplateResult {
  const shown = [...frame.nodes.keys()].filter((n) => g.places[n]);
  const servers = shown.filter((n) => frame.nodes[n]!.role !== "client");
  const links = servers.flatMap((a) => servers.filter((b) => a < b).map((b) => [a, b] as const));
  const sides = sidesOf(frame, servers);
  const apart = (a: number, b: number) => !sides.some((s) => s.includes(a) && s.includes(b));
  const messages = frame.messages.filter((m) => g.places[m.from] && g.places[m.to]);
  const labelled = messages.filter((m) => !m.heartbeat);
  // Nodes are drawn last, so that a passing message cannot take a click from one. The mouse gives
  // no shape the focus, or the space bar would repeat the last click.
  return html`<svg
    class="cluster-view ${g.compact ? "compact" : ""}"
    width=${g.width}
    height=${g.height}
    role="group"
    aria-label="The cluster"
    translate="no"
    @mousedown=${(event: Event) => event.preventDefault()}
  >
    ${sides.length > 1 ? sides.map((side) => island(g, side)) : nothing}
    ${repeat(links, String, ([a, b]) => link(frame, g, [a, b], apart(a, b), options))}
    <g class="inert" aria-hidden="true">
      ${options.still ? nothing : labelled.map((m) => trail(g, m))}
      ${options.still ? nothing : messages.filter((m) => m.heartbeat).map((m) => pulse(g, m))}
      ${servers.map((n) => serverDetails(frame.nodes[n]!, g, g.places[n]!))}
    </g>
    <g aria-hidden="true">
      ${repeat(
        labelled,
        (m) => m.id,
        (m) => message(g, m, options),
      )}
    </g>
    ${repeat(shown, String, (n) => nodeView(frame.nodes[n]!, n, g, options))}
  </svg>`;
}

/** Makes a shape respond to Enter and Space, as a button does. */
function pressOnKey(event: KeyboardEvent): void {
  if (event.key !== "Enter" && event.key !== " ") return;
  event.preventDefault();
  event.currentTarget!.dispatchEvent(new MouseEvent("click"));
}

/** Whether the link between two nodes is cut in either direction. */
export function isCut(frame: Frame, a: number, b: number): boolean {
  return frame.nodes[a]!.cut.includes(b) || frame.nodes[b]!.cut.includes(a);
}

/** The groups of servers that can reach each other, directly or through others. */
function sidesOf(frame: Frame, servers: number[]): number[][] {
  let sides: number[][] = [];
  for (const n of servers) {
    const joined = sides.filter((side) => side.some((other) => !isCut(frame, n, other)));
    const merged = [...joined.flat(), n].sort((a, b) => a - b);
    sides = [...sides.filter((side) => !joined.includes(side)), merged];
  }
  return sides;
}

/** The ground under one side of a split network. */
function island(g: Geometry, side: number[]): SVGTemplateResult {
  const corners = side.map((n) => `${g.places[n]!.x} ${g.places[n]!.y}`);
  return svg`<path class="island" d="M${corners.join("L")}Z"
    stroke-width=${2 * g.radius + (g.compact ? 16 : 32)} />`;
}

/** A link. Between the sides of a split network all are cut, and a cross on each would be noise. */
function link(
  frame: Frame,
  g: Geometry,
  [a, b]: readonly [number, number],
  apart: boolean,
  options: ClusterOptions,
): SVGTemplateResult {
  const cut = isCut(frame, a, b);
  const [first, second] = [frame.nodes[a]!, frame.nodes[b]!];
  const idle = first.role === "stopped" || second.role === "stopped";
  const point = (fraction: number) => along(g, a, b, fraction);
  const whole = line(point(0), point(1));
  const wire = cut ? line(point(0), point(0.42)) + line(point(0.58), point(1)) : whole;
  const verb = cut ? "Repair" : "Cut";
  return svg`<g class="link ${cut ? "cut" : ""} ${idle || apart ? "idle" : ""}"
    role="button" tabindex="0"
    aria-label="${verb} the link between ${first.name} and ${second.name}"
    @click=${() => options.onLink(a, b)} @keydown=${pressOnKey}>
    <path class="target" d=${whole} />
    <path class="wire" d=${wire} />
    <g transform=${at(point(0.5))}>
      ${cut && !apart ? svg`<path class="break" d="M-5 -5L5 5M5 -5L-5 5" />` : nothing}
      <g class="hint">
        <rect x="-30" y="-12" width="60" height="24" rx="12" /><text .textContent=${verb}></text>
      </g>
    </g>
  </g>`;
}

function nodeView(
  node: FrameNode,
  index: number,
  g: Geometry,
  options: ClusterOptions,
): SVGTemplateResult {
  const transform = at(g.places[index]!);
  if (node.role === "client")
    return svg`<g class="client ${node.waiting ? "waiting" : ""}" transform=${transform}>
      ${client(node, g)}
    </g>`;
  const verb = node.role === "stopped" ? "Restart" : "Stop";
  return svg`<g class="server ${node.role} ${colourOf(node.owner)}" transform=${transform}
    role="button" tabindex="0" aria-label="${verb} ${node.name} (${describeServer(node)})"
    @click=${() => options.onServer(index)} @keydown=${pressOnKey}>
    ${serverDisc(node, g, options.still)}
    <g class="hint" transform="translate(0 ${g.radius + 2})">
      <rect x="-34" y="-12" width="68" height="24" rx="12" /><text .textContent=${verb}></text>
    </g>
  </g>`;
}

/** The route of a message. It shows the direction, and the way to a client, which has no link. */
function trail(g: Geometry, m: FrameMessage): SVGTemplateResult {
  const route = line(along(g, m.from, m.to, 0), messagePoint(g, m, false));
  return svg`<path class="trail ${colourOf(m.owner)}" d=${m.lost ? "" : route} />`;
}

function pulse(g: Geometry, m: FrameMessage): SVGTemplateResult {
  return svg`<circle class="pulse ${colourOf(m.owner)}" r=${m.lost ? 0 : g.compact ? 3 : 4.5}
    transform=${at(messagePoint(g, m, false))} />`;
}

function message(g: Geometry, m: FrameMessage, options: ClusterOptions): SVGTemplateResult {
  const transform = at(messagePoint(g, m, options.still));
  if (m.lost) return svg`<path class="loss" transform=${transform} d="M-6 -6L6 6M6 -6L-6 6" />`;
  const label = m.held ? `${m.label} · delayed` : m.label;
  const [width, height] = g.compact
    ? [label.length * 6.1 + 12, 18]
    : [label.length * 7.6 + 20, 26];
  const kinds = (["answer", "held", "doomed"] as const).filter((kind) => m[kind]).join(" ");
  const selected = m.id === options.selected ? "selected" : "";
  // The message would move away between the press and the release of a click.
  return svg`<g class="message ${kinds} ${selected} ${colourOf(m.owner)}"
    transform=${transform} @pointerdown=${() => options.onMessage(m.id)}>
    <rect class="target" x=${-width / 2 - 6} y="-20" width=${width + 12} height="40" />
    <rect class="pill" x=${-width / 2} y=${-height / 2} width=${width} height=${height}
      rx=${height / 2} />
    <text .textContent=${label}></text>
  </g>`;
}
