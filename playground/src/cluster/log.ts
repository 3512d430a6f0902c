// The newest slots of a node's log, as a row or a stack of cells.

import { nothing, type SVGTemplateResult, svg } from "lit-html";
import type { Cluster, FrameCell, FrameNode } from "../engine/frame";
import { colourOf } from "./colour";
import { type Column, columnsOf, endBefore, inSlot, isSamePadding, slotsLabel } from "./columns";
import { cellWidth, type Geometry, type Place, shorten } from "./geometry";

/** A drawn cell. It covers several slots if they hold no-ops or nothing. */
interface Tile extends Column {
  cell: FrameCell | undefined;
  width: number;
  /** The text of a tile without a cell. */
  remark?: string;
}

/** Returns the tiles of a node's log that fit beside it. */
export function tilesOf(cluster: Cluster, node: FrameNode, g: Geometry): Tile[] {
  if (!g.cells) return [];
  // A running cluster moves on too quickly to compare its logs, so each shows its own end.
  if (!g.detailed || g.stacked) return newestTiles(node.log, g);
  // In the simpler protocols, a node without entries may not keep a log at all.
  if (!node.log.length && !node.summary) return [];

  const logs = cluster.nodes.filter(({ hidden }) => !hidden).map(({ log }) => log);
  const columns = fittingColumns(logs, g);
  const end = endBefore(node.log, columns);
  if (!end) return columns.map((column) => ({ ...column, cell: inSlot(node.log, column.first) }));
  const remark = `ends at slot ${end}`;
  const width = Math.max(widthOf(columns, g), cellWidth(g, remark.length));
  return [{ first: end, last: end, cell: undefined, width, remark }];
}

/** Returns the newest columns that fit, or those from a slot in which two values are chosen. */
function fittingColumns(logs: FrameCell[][], g: Geometry): Tile[] {
  const cellsOf = ({ first }: Column) => logs.flatMap((log) => inSlot(log, first) ?? []);
  const columns = columnsOf(logs).map((column) => ({
    ...column,
    cell: undefined,
    width: Math.max(cellWidth(g, 1), ...cellsOf(column).map((cell) => tileWidth(cell, g))),
  }));
  while (columns.length > 1 && widthOf(columns, g) > g.logWidth) {
    if (cellsOf(columns[0]!).some((cell) => cell.disputed)) columns.pop();
    else columns.shift();
  }
  return columns;
}

function newestTiles(log: FrameCell[], g: Geometry): Tile[] {
  const narrow = g.stacked ? g.cell.width : cellWidth(g, 1);
  const tiles: Tile[] = [];
  for (const cell of log) {
    const { slot } = cell;
    const before = tiles.at(-1);
    const next = before ? before.last + 1 : slot;
    if (next < slot) tiles.push({ cell: undefined, first: next, last: slot - 1, width: narrow });
    else if (before && isSamePadding(before.cell, cell)) {
      before.last = slot;
      continue;
    }
    tiles.push({ cell, first: slot, last: slot, width: tileWidth(cell, g) });
  }
  if (g.stacked) return tiles.slice(-g.cells);
  while (tiles.length > 1 && widthOf(tiles, g) > g.logWidth) tiles.shift();
  return tiles;
}

function tileWidth(cell: FrameCell, g: Geometry): number {
  if (g.stacked) return g.cell.width;
  const usual = cell.kind ? cellWidth(g, cell.label.length) : g.cell.width;
  // A short label leaves room for its ballot, because even the narrowest cell holds a few letters.
  const label = Math.min(cell.label.length * letterWidth(g) + 10, usual);
  return Math.min(Math.max(usual, label + ballotWidth(cell, g)), g.logWidth);
}

const letterWidth = (g: Geometry) => (g.compact ? 6 : 7.2);

/** Only a contested slot shows its ballots, because they then decide which value survives. */
function ballotWidth(cell: FrameCell | undefined, g: Geometry): number {
  if (!cell?.contested || !cell.ballot) return 0;
  return cell.ballot.length * (letterWidth(g) - 1) + (g.compact ? 7 : 11);
}

export function widthOf(tiles: Tile[], g: Geometry): number {
  return g.stacked ? g.cell.width : tiles.reduce((sum, tile) => sum + tile.width, 0);
}

/** Draws the tiles, with the origin at their top left corner. */
export function logView(tiles: Tile[], g: Geometry, { side }: Place): SVGTemplateResult[] {
  const { height } = g.cell;
  const gap = g.stacked ? 3 : 0;
  // A stack always has its full height, so that an empty log is visible too.
  return Array.from({ length: g.stacked ? g.cells : tiles.length }, (_, i) => {
    const tile = tiles[i];
    const { cell, width = g.cell.width } = tile ?? {};
    const x = (g.stacked ? 0 : widthOf(tiles.slice(0, i), g)) + width / 2;
    const y = ((g.stacked ? i : 0) + 0.5) * height;
    const beside = ballotWidth(cell, g);
    const letters = Math.floor((width - beside - 6) / letterWidth(g));
    const marks = (["chosen", "disputed", "lost", "repeats"] as const)
      .filter((mark) => cell?.[mark])
      .join(" ");
    return svg`<g class=${cell ? `cell ${marks} ${colourOf(cell.owner)}` : "vacant"}
      transform="translate(${x} ${y})">
      <rect x=${1.5 - width / 2} y=${(gap - height) / 2} width=${width - 3} height=${height - gap}
        rx=${cell?.kind === "members" ? height / 2 : 5} />
      <text x=${beside ? -beside / 2 : nothing}
        .textContent=${tile?.remark ?? shorten(cell?.label ?? "", letters)}></text>
      ${beside ? ballotView(cell!, width / 2 - 1.5 - beside, beside, height) : nothing}
      ${tile && !tile.remark && !g.compact ? slotNumber(tile, g, side) : nothing}
    </g>`;
  });
}

/** Draws an entry's ballot behind a divider at `x`, as the table of the logs does. */
function ballotView(
  cell: FrameCell,
  x: number,
  width: number,
  height: number,
): SVGTemplateResult {
  return svg`<path class="divider" d="M${x} ${-height / 4}v${height / 2}" />
    <text class="ballot" x=${x + width / 2} .textContent=${cell.ballot}></text>`;
}

/** Draws a slot's number below it or, in a stack, on the side that faces away from the node. */
function slotNumber(tile: Tile, g: Geometry, side: Place["side"]): SVGTemplateResult {
  const [outward, anchor] = side === "left" ? [-1, "before"] : [1, "after"];
  const [x, y] = g.stacked ? [outward * (tile.width / 2 + 4), 0] : [0, g.cell.height / 2 + 10];
  return svg`<text class="slot ${g.stacked ? anchor : ""}" x=${x} y=${y}
    .textContent=${slotsLabel(tile)}></text>`;
}
