// The cards in the free space of the picture: the chosen value, conflicting quorums, and members.

import { type SVGTemplateResult, svg } from "lit-html";
import type { Cluster, Quorum } from "../engine/frame";
import { colourOf } from "./colour";
import { type Box, covered, freePlace, type Geometry, type Point, shorten } from "./geometry";
import { fitted, lettersOf } from "./text-width";

/** How much wider a value is than ordinary text, because it is bold. */
const BOLD = 1.15;

export interface Card {
  box: Box;
  view: SVGTemplateResult;
  /** The lines that lead from the card to nodes. They are drawn below the messages. */
  ties?: SVGTemplateResult[];
}

/** Returns the cards of a cluster, placed so that they avoid the `taken` boxes and each other. */
export function cardsOf(cluster: Cluster, g: Geometry, taken: Box[]): Card[] {
  const { quorums = [], eras } = cluster;
  const cards: Card[] = [];
  if (quorums.length > 1) cards.push(conflict(cluster, quorums, g, taken));
  else if (quorums[0]) {
    const { value, owner } = quorums[0];
    // The card is normally green, which would contradict a value such as "red".
    const kind = cluster.coloursValues ? `decision ${colourOf(owner)}` : "decision";
    cards.push(list(kind, ["chosen", fitted(value, 14)], g, taken));
  }
  if (eras) {
    const others = [...taken, ...cards.map((card) => card.box)];
    const members = list("roster", roster(cluster, g), g, others);
    // The nodes also show who is a member, so a crowded picture can do without this card.
    if (!covered(members.box, others)) cards.push(members);
  }
  return cards;
}

/**
 * Returns a CSS class for each quorum. A quorum has the color of its ballot, unless an earlier one
 * has that color, as happens when one proposer gets two values chosen.
 */
export function quorumColours(quorums: Quorum[]): string[] {
  const colours: string[] = [];
  for (const { owner } of quorums) {
    const choices = [owner, 6, 4, 3].map(colourOf);
    colours.push(choices.find((colour) => !colours.includes(colour))!);
  }
  return colours;
}

const namesOf = ({ nodes }: Cluster, set: number[]) => set.map((n) => nodes[n]!.name).join(", ");
const corner = (box: Box) => `translate(${box.x - box.width / 2} ${box.y - box.height / 2})`;

function roster(cluster: Cluster, g: Geometry): string[] {
  const eras = cluster.eras!;
  const lines = eras.map(({ from, members }, i) => {
    const next = eras[i + 1];
    const last = (next?.from ?? 0) - 1;
    const slots = from === last ? `slot ${from}` : `slots ${from}–${last}`;
    const when = from ? (next ? slots : `from slot ${from}`) : next ? "before" : "now";
    const names = namesOf(cluster, members);
    return shorten(eras.length > 1 ? `${when}: ${names}` : names, g.compact ? 32 : 44);
  });
  return ["members", ...lines];
}

/** A card with a title and lines of text, which stays out of the way of the messages. */
function list(kind: string, lines: string[], g: Geometry, taken: Box[]): Card {
  const letters = lines.map((text, i) =>
    i && kind !== "roster" ? lettersOf(text) * BOLD : text.length,
  );
  const width = Math.round(Math.max(...letters) * g.text.width) + 16;
  const height = lines.length * g.text.height + 12;
  const wanted =
    kind === "roster" ? { x: g.width, y: 0.3 * g.height } : { x: 0, y: 0.4 * g.height };
  const box = freePlace(g, { ...wanted, width, height }, taken);
  const view = svg`<g class="${kind} inert" transform=${corner(box)}>
    <rect width=${width} height=${height} rx="8" />
    ${lines.map(
      (text, i) =>
        svg`<text x=${width / 2} y=${6 + (i + 0.5) * g.text.height} .textContent=${text}></text>`,
    )}
  </g>`;
  return { box, view };
}

/** The values that contradict each other, each tied to the nodes that voted for it. */
function conflict(cluster: Cluster, chosen: Quorum[], g: Geometry, taken: Box[]): Card {
  const [line, rows] = [g.text.height, g.compact ? 2 : 3];
  const placesOf = ({ voters }: Quorum) => voters.flatMap((n) => g.places[n] ?? []);
  const middleOf = (quorum: Quorum) =>
    placesOf(quorum).reduce((sum, { x }, _, all) => sum + x / all.length, 0);
  // Each value stands on the side of its voters, so that few lines cross.
  const quorums = chosen.toSorted((a, b) => middleOf(a) - middleOf(b));
  const colours = quorums.map((quorum) => quorumColours(chosen)[chosen.indexOf(quorum)]);
  const columns = quorums.map(({ value, ballot, voters }) =>
    // A narrow card leaves out the voters, which the rings around the nodes show anyway.
    [value, ballot ? `ballot ${ballot}` : "", namesOf(cluster, voters)]
      .slice(0, rows)
      .map((text, k) => (k ? shorten(text, 18) : fitted(text, 11))),
  );
  const values = columns.map(([value]) => Math.ceil(lettersOf(value!) * BOLD));
  const letters = Math.max(12, ...values, ...columns.flat().map((text) => text.length));
  const column = letters * g.text.width + 14;
  const [width, height] = [quorums.length * column + 6, (rows + 1.6) * line + 8];
  const ys = g.places.flatMap((place) => place?.y ?? []);
  const middle = { x: g.width / 2, y: (Math.min(...ys) + Math.max(...ys)) / 2 };
  const box = freePlace(g, { ...middle, width, height }, taken);
  const centre = (i: number) => 3 + (i + 0.5) * column;
  const { slot } = quorums[0]!;
  const count = quorums.length > 2 ? "Several" : "Two";
  const title = slot ? `${count} values in slot ${slot}` : `${count} values are chosen`;
  // Without room, lines would run along other nodes. The rings around the voters then suffice.
  const hasRoom = quorums
    .flatMap(placesOf)
    .every(({ y }) => Math.abs(y - box.y) - height / 2 >= 1.8 * g.radius);
  const ties = (hasRoom ? quorums : []).map((quorum, i) => {
    const x = box.x - width / 2 + centre(i);
    const paths = placesOf(quorum).map((place) => tie(box, x, place, g.radius));
    return svg`<path class="tie inert ${colours[i]}" d=${paths.join("")} />`;
  });
  const view = svg`<g class="decision broken inert" transform=${corner(box)}>
    <rect width=${width} height=${height} rx="10" />
    <text x=${width / 2} y=${0.8 * line} .textContent=${title}></text>
    ${columns.map(
      (texts, i) => svg`<g class="rival ${colours[i]}"
        transform="translate(${centre(i)} ${1.5 * line})">
        <rect x=${3 - column / 2} width=${column - 6} height=${(rows + 0.1) * line + 2} rx="6" />
        ${texts.map(
          (text, k) => svg`<text y=${(k * 0.95 + 0.65) * line} .textContent=${text}></text>`,
        )}
      </g>`,
    )}
  </g>`;
  return { box, view, ties };
}

/**
 * Returns a curve from the card's edge at `x` to a node. It stays outside the card, because a line
 * that passes behind it would seem to end at another value.
 */
function tie(card: Box, x: number, node: Point, radius: number): string {
  const direction = Math.sign(node.y - card.y);
  const start = Math.round(card.y + (direction * card.height) / 2);
  const end = Math.round(node.y - direction * radius);
  const middle = (start + end) / 2;
  const [from, to] = [x, node.x].map(Math.round);
  return `M${from} ${start}C${from} ${middle} ${to} ${middle} ${to} ${end}`;
}
