// The cluster view draws the nodes, the links between them, and the messages in flight. It is a
// pure function of one moment of a run, and is independent of the protocol. The caller decides what
// a click does.

import { html, nothing, type SVGTemplateResult, svg, type TemplateResult } from "lit-html";
import { repeat } from "lit-html/directives/repeat.js";
import { type Cluster, type FrameMessage, type FrameNode, isPulse } from "../engine/frame";
import { cardsOf, quorumColours } from "./cards";
import { colourOf } from "./colour";
import { describeNode, details } from "./details";
import { along, clientSize, type Geometry, messagePoint, type Point, pillSize } from "./geometry";
import { DOT_TARGET, type LabelOptions, placeMessages } from "./labels";
import { acceptedTag, CROWN_TOP, clientBox, serverDisc } from "./node";

export interface ClusterOptions extends LabelOptions {
  /** The index of a highlighted node. */
  selectedNode?: number | undefined;
  /** The nodes that the user is asked to click. Their tooltips are always shown. */
  suggested?: FrameNode[] | undefined;
  /** What a click on a node does, such as "Stop". Undefined if the node cannot be clicked. */
  verb(node: FrameNode): string | undefined;
  onNode(node: number, event: Event): void;
  onMessage(id: number, event: Event): void;
  /** Handles a click on a link. If it is undefined, links cannot be clicked. */
  onLink?(a: number, b: number): void;
}

/** The value of `verb` for a click that only selects a node. It is not shown as a tooltip. */
export const SELECT = "Select";

const at = ({ x, y }: Point) => `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
const line = (a: Point, b: Point) => `M${a.x} ${a.y}L${b.x} ${b.y}`;

export function clusterView(
  cluster: Cluster,
  g: Geometry,
  options: ClusterOptions,
): TemplateResult {
  const { nodes } = cluster;
  const shown = [...nodes.keys()].filter((n) => g.places[n]);
  const servers = shown.filter((n) => nodes[n]!.role !== "client");
  const links = linksOf(nodes, servers);
  // Clients have links only where the picture would otherwise be nearly empty.
  if (g.detailed && servers.length <= 2)
    for (const client of shown.filter((n) => !servers.includes(n)))
      links.push(...servers.map((n) => [client, n] as const));
  const sides = sidesOf(cluster, servers);
  const apart = (a: number, b: number) => sides.some((s) => s.includes(a) && !s.includes(b));
  const messages = cluster.messages
    .filter((m) => g.places[m.from] && g.places[m.to])
    .map((m) => (m.held ? { ...m, label: `${m.label} · delayed` } : m));
  const blocks = shown.map((n) => details(cluster, n, g));
  const disc = { width: 2 * g.radius, height: 2 * g.radius };
  const taken = shown.map((n) => {
    const { width, height } = servers.includes(n) ? disc : clientSize(g);
    return { x: g.places[n]!.x, y: g.places[n]!.y, width, height };
  });
  taken.push(...blocks.map(({ box }) => box));
  const cards = cardsOf(cluster, g, taken);
  const reserved = cards.map(({ box }) => box);
  const { labels, dots, peeks } = placeMessages(
    g,
    messages.filter((m) => !isPulse(m)),
    { taken, reserved },
    options,
  );
  const moves = !options.reducedMotion || options.resting;
  // On a phone, the messages of Play have to cross the logs, so they pass behind them.
  const behind = g.compact && !g.detailed;
  const beside = svg`<g class="inert" aria-hidden="true">${blocks.map(({ view }) => view)}</g>`;
  // Cards and nodes are drawn last, so that a passing message can neither cover a verdict nor
  // intercept a click on a node. A mouse click does not focus a shape, because the space bar would
  // then repeat the click.
  return html`<svg
    class="cluster-view ${g.compact ? "compact" : ""} ${options.resting ? "resting" : ""}"
    viewBox="0 0 ${g.width} ${g.height}"
    role="group"
    aria-label="The cluster"
    translate="no"
    @mousedown=${(event: Event) => event.preventDefault()}
  >
    ${sides.length > 1 ? sides.map((side) => island(g, side)) : nothing}
    ${repeat(links, String, ([a, b]) => link(cluster, g, [a, b], apart(a, b), options))}
    <g class="inert" aria-hidden="true">
      ${moves ? [...labels].map(([m, point]) => trail(g, m, point)) : nothing}
      ${[...peeks.keys()].map((m) => trail(g, m, dots.get(m)!))}
      ${options.reducedMotion ? nothing : messages.filter(isPulse).map((m) => pulse(g, m))}
    </g>
    <g aria-hidden="true">${repeat(
      [...dots],
      ([m]) => m.id,
      ([m, point]) => dot(g, m, point, options),
    )}</g>
    ${cards.map(({ ties }) => ties)}
    ${behind ? nothing : beside}
    <g aria-hidden="true">
      ${repeat(
        [...labels],
        ([m]) => m.id,
        ([m, point]) => message(g, m, point, options),
      )}
    </g>
    ${behind ? beside : nothing}
    ${cards.map(({ view }) => view)}
    ${repeat(shown, String, (n) => nodeView(cluster, n, g, options))}
    <g class="inert" aria-hidden="true">${shown.map((n) => acceptedTag(nodes[n]!, g.places[n]!, g))}</g>
    ${[...peeks].map(([m, point]) => peek(g, m, dots.get(m)!, point, options))}
  </svg>`;
}

/**
 * Returns the pairs of nodes between which a link is drawn. With two rows, each upper node is
 * linked to each lower node. Otherwise all pairs are linked.
 */
function linksOf(nodes: FrameNode[], servers: number[]): (readonly [number, number])[] {
  const upper = (n: number) => Boolean(nodes[n]!.upper);
  const inRows = servers.some(upper);
  return servers.flatMap((a) =>
    servers
      .filter((b) => a < b && (!inRows || upper(a) !== upper(b)))
      .map((b) => [a, b] as const),
  );
}

/** Makes a shape respond to Enter and Space, as a button does. */
function pressOnKey(event: KeyboardEvent): void {
  if (event.key !== "Enter" && event.key !== " ") return;
  event.preventDefault();
  event.currentTarget!.dispatchEvent(new MouseEvent("click"));
}

/** Whether the link between two nodes is cut in either direction. */
export function isCut({ nodes }: Cluster, a: number, b: number): boolean {
  return nodes[a]!.cut.includes(b) || nodes[b]!.cut.includes(a);
}

/** Whether the link between two nodes is cut in both directions. */
function isSevered({ nodes }: Cluster, a: number, b: number): boolean {
  return nodes[a]!.cut.includes(b) && nodes[b]!.cut.includes(a);
}

/** The groups of servers that can reach each other, directly or through others. */
function sidesOf(cluster: Cluster, servers: number[]): number[][] {
  let sides: number[][] = [];
  for (const n of servers) {
    const joined = sides.filter((side) => side.some((other) => !isSevered(cluster, n, other)));
    const merged = [...joined.flat(), n].sort((a, b) => a - b);
    sides = [...sides.filter((side) => !joined.includes(side)), merged];
  }
  return sides;
}

/** Draws the background shape behind one side of a partition. */
function island(g: Geometry, side: number[]): SVGTemplateResult {
  const corners = side.map((n) => `${g.places[n]!.x} ${g.places[n]!.y}`);
  return svg`<path class="island" d="M${corners.join("L")}Z"
    stroke-width=${2 * g.radius + (g.compact ? 16 : 32)} />`;
}

/**
 * Draws a link. `apart` means that the link joins two sides of a partition. All such links are cut,
 * so marking each with a cross would only add clutter.
 */
function link(
  cluster: Cluster,
  g: Geometry,
  [a, b]: readonly [number, number],
  apart: boolean,
  { onLink }: ClusterOptions,
): SVGTemplateResult {
  const cut = isCut(cluster, a, b);
  const [first, second] = [cluster.nodes[a]!, cluster.nodes[b]!];
  const idle = [first, second].some((node) => node.role === "stopped" || node.outsider);
  const point = (fraction: number) => along(g, a, b, fraction);
  const whole = line(point(0), point(1));
  const wire = cut ? line(point(0), point(0.42)) + line(point(0.58), point(1)) : whole;
  const oneWay = cut && !isSevered(cluster, a, b);
  const [from, to] = first.cut.includes(b) ? [point(1), point(0)] : [point(0), point(1)];
  const turn = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  // A cut link is marked with a cross, or with an arrow if it still works in one direction.
  const sign = oneWay
    ? svg`<path class="break" d="M-9 0H9M3 -6L9 0L3 6" transform="rotate(${turn})" />`
    : svg`<path class="break" d="M-5 -5L5 5M5 -5L-5 5" />`;
  const classes = `link ${cut ? "cut" : ""} ${idle || apart ? "idle" : ""}`;
  const drawn = svg`<path class="wire" d=${wire} />
    <g transform=${at(point(0.5))}>${cut && !apart ? sign : nothing}</g>`;
  if (!onLink) return svg`<g class="${classes} inert">${drawn}</g>`;
  const verb = cut ? "Repair" : "Cut";
  return svg`<g class=${classes} role="button" tabindex="0"
    aria-label="${verb} the link between ${first.name} and ${second.name}"
    @click=${() => onLink(a, b)} @keydown=${pressOnKey}>
    <path class="target" d=${whole} />${drawn}
  </g>${hint(g, verb, point(0.5))}`;
}

/**
 * Draws a tooltip that says what a click does. It appears while the shape just before it in the SVG
 * is hovered over or focused.
 */
function hint(
  g: Geometry,
  verb: string,
  point: Point,
  press?: (event: Event) => void,
): SVGTemplateResult {
  return svg`<g class="hint" aria-hidden="true" @click=${press}
    transform="${at(point)} scale(${g.compact ? 0.75 : 1})">
    <rect x="-34" y="-12" width="68" height="24" rx="12" /><text .textContent=${verb}></text>
  </g>`;
}

function nodeView(
  cluster: Cluster,
  index: number,
  g: Geometry,
  options: ClusterOptions,
): SVGTemplateResult {
  const node = cluster.nodes[index]!;
  const { quorums = [] } = cluster;
  const { x, y, side } = g.places[index]!;
  const transform = at({ x, y });
  const isClient = node.role === "client";
  const colours = quorumColours(quorums).filter((_, i) => quorums[i]!.voters.includes(index));
  // In a conflict, a node has one ring for each quorum that it belongs to.
  const rings = (quorums.length > 1 ? colours : []).map(
    (colour, i) =>
      svg`<circle class="tie ${colour}" r=${g.radius + (i + 0.6) * (g.compact ? 3.5 : 6)} />`,
  );
  const shape = isClient
    ? clientBox(node, g)
    : [serverDisc(node, g, options.reducedMotion), rings];
  const classes = [
    isClient ? `client ${colourOf(node.owner)}` : `server ${node.role} ${colourOf(node.owner)}`,
    node.upper ? "upper" : "",
    node.waiting ? "waiting" : "",
    node.outsider ? "outsider" : "",
    quorums.length === 1 && colours.length ? "quorum" : "",
    index === options.selectedNode ? "selected" : "",
    options.suggested?.includes(node) ? "suggested" : "",
  ].join(" ");
  const verb = options.verb(node);
  if (!verb) return svg`<g class=${classes} transform=${transform}>${shape}</g>`;
  const press = (event: Event) => options.onNode(index, event);
  // The tooltip keeps clear of the node's status and log. Above a small node, it must also leave
  // the crown in sight.
  const rim = g.radius + (g.compact ? -2 : 2);
  const aboveCrown = CROWN_TOP * g.radius + (g.compact ? 11 : 14);
  const drop = side === "below" ? -Math.max(rim, aboveCrown) : rim;
  return svg`<g class=${classes} transform=${transform} role="button" tabindex="0"
    aria-label="${verb} ${node.name} (${describeNode(cluster, node, g)})"
    @click=${press} @keydown=${pressOnKey}>
    ${shape}
  </g>${verb === SELECT ? nothing : hint(g, verb, { x, y: y + drop }, press)}`;
}

/**
 * Draws the line along which a message travels, with an arrowhead. For a message to or from a
 * client, this is usually the only line.
 */
function trail(g: Geometry, m: FrameMessage, point: Point): SVGTemplateResult {
  const [start, end] = [along(g, m.from, m.to, 0), along(g, m.from, m.to, 1)];
  const turn = (Math.atan2(end.y - start.y, end.x - start.x) * 180) / Math.PI;
  // A lost message keeps its line, because its cross may lie where several links meet.
  return svg`<g class=${colourOf(m.owner)}>
    <path class="trail" d=${line(start, point)} />
    <path class="ahead" d=${line(point, end)} />
    <path class="tip" d="M-8 -4.5L0 0L-8 4.5" visibility=${m.lost ? "hidden" : "inherit"}
      transform="${at(end)} rotate(${turn})" />
  </g>`;
}

function pulse(g: Geometry, m: FrameMessage): SVGTemplateResult {
  return svg`<circle class="pulse ${colourOf(m.owner)}" r=${m.lost ? 0 : g.compact ? 3 : 4.5}
    transform=${at(messagePoint(g, m, false))} />`;
}

/** Draws a message without its label. */
function dot(
  g: Geometry,
  m: FrameMessage,
  point: Point,
  options: ClusterOptions,
): SVGTemplateResult {
  return svg`<g class="message faint ${m.older ? "older" : ""} ${colourOf(m.owner)}" transform=${at(point)}
    data-sends=${m.id} @click=${(event: Event) => options.onMessage(m.id, event)}>
    <title .textContent=${m.label}></title>
    <circle class="target" r=${DOT_TARGET / 2} /><circle class="dot" r=${g.compact ? 3 : 4.5} />
  </g>`;
}

/** Draws the label of a dot that the user points at, above everything else. */
function peek(
  g: Geometry,
  m: FrameMessage,
  dot: Point,
  point: Point,
  options: ClusterOptions,
): SVGTemplateResult {
  return svg`<g class="peek inert ${colourOf(m.owner)}" aria-hidden="true">
    <path class="leader-line" d=${line(dot, point)} />
    ${message(g, m, point, options)}
  </g>`;
}

function message(
  g: Geometry,
  m: FrameMessage,
  point: Point,
  options: ClusterOptions,
): SVGTemplateResult {
  const transform = at(point);
  if (m.lost) return svg`<path class="loss" transform=${transform} d="M-6 -6L6 6M6 -6L-6 6" />`;
  const { width, height } = pillSize(g, m.label);
  const kinds = (["answer", "held", "doomed"] as const).filter((kind) => m[kind]).join(" ");
  const selected = m.id === options.selected ? "selected" : "";
  const choose = (event: Event) => options.onMessage(m.id, event);
  // A moving message is selected on pointerdown, because it would have moved away before the click
  // ends. Paused messages are close together, so their click targets are barely enlarged.
  const reach = options.resting ? 2 : 20 - height / 2;
  return svg`<g class="message ${kinds} ${selected} ${colourOf(m.owner)}" transform=${transform}
    @pointerdown=${options.resting ? nothing : choose} @click=${options.resting ? choose : nothing}>
    <rect class="target" x=${-width / 2 - 4} y=${-height / 2 - reach} width=${width + 8}
      height=${height + 2 * reach} />
    <rect class="pill" x=${-width / 2} y=${-height / 2} width=${width} height=${height}
      rx=${height / 2} />
    <text .textContent=${m.label}></text>
  </g>`;
}
