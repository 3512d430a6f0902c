// The logs as a table, with a row for each server and a column for each slot.

import { html, nothing, type TemplateResult } from "lit-html";
import type { FrameCell, FrameNode } from "../engine/frame";
import { colourOf } from "./colour";
import { type Column, endBefore, inSlot, MAX_SLOTS, slotsLabel } from "./columns";

/** The core reports only the end of a long log. */
const OMITTED = html`<td title="An older entry">…</td>`;

export const cellName = (cell: FrameCell) => (cell.kind === "noop" ? "no-op" : cell.label);

/** Lets the reader of a recorded run go to the moment at which a server got an entry. */
export interface Playhead {
  position: number;
  go(position: number): void;
}

export function logTable(
  servers: FrameNode[],
  columns: Column[],
  playhead?: Playhead,
): TemplateResult {
  const disputed = servers.flatMap(({ log }) => log.filter((cell) => cell.disputed));
  const cells = ({ log }: FrameNode) => {
    const end = endBefore(log, columns);
    if (end)
      return html`<td class="behind" colspan=${columns.length}>Its log ends at slot ${end}.</td>`;
    return columns.map(({ first }) => {
      const mark = inSlot(disputed, first) ? "disputed" : "";
      return slotCell(log, first, { mark, withBallot: true, playhead });
    });
  };
  return html`<table class="log-table" aria-label="The logs" translate="no">
    <thead>
      <tr>
        <th scope="col">Server</th>
        <th scope="col">Promised</th>
        ${columns.map((column, i) => html`<th scope="col">${i ? "" : "Slot "}${slotsLabel(column)}</th>`)}
      </tr>
    </thead>
    <tbody>
      ${servers.map(
        (node) => html`<tr class="is-${node.role} ${colourOf(node.owner)}">
          <th scope="row" title=${node.status}>${node.name}</th>
          <td>${node.promised ?? "–"}</td>
          ${cells(node)}
        </tr>`,
      )}
    </tbody>
  </table>`;
}

/** Explains the marks that the table of these servers has. */
export function logKey(servers: FrameNode[]): TemplateResult {
  const has = (mark: keyof FrameCell) =>
    servers.some(({ log }) => log.some((cell) => cell[mark]));
  const executed = has("executed") ? ", and ✓ marks an executed one" : "";
  return html`<p class="log-key">
    Value | ballot. A filled entry is known to be chosen${executed}.
    ${has("repeats") ? "A crossed-out entry is a duplicate, which is skipped." : nothing}
  </p>`;
}

interface Look {
  /** A class that outlines the cell. */
  mark: string;
  withBallot: boolean;
  playhead?: Playhead | undefined;
}

export function slotCell(log: FrameCell[], slot: number, look: Look): TemplateResult {
  if (log.length >= MAX_SLOTS && slot < log[0]!.slot) return OMITTED;
  const cell = inSlot(log, slot);
  if (!cell) return html`<td class="blank ${look.mark}"></td>`;

  const { playhead } = look;
  const { replaced, position } = cell;
  const state = cell.lost ? "lost" : cell.chosen || cell.disputed ? "chosen" : "accepted";
  const facts = [cellName(cell), state + inBallot(cell)];
  if (cell.executed) facts.push("executed");
  if (cell.repeats) facts.push(`a duplicate of slot ${cell.repeats}`);
  if (replaced) facts.push(`in place of ${cellName(replaced)}${inBallot(replaced)}`);
  const classes = [state, cell.kind, look.mark, colourOf(cell.owner)];
  if (cell.repeats) classes.push("repeats");
  if (playhead && position === playhead.position) classes.push("fresh");

  const entry = [
    vote(cell, look.withBallot),
    cell.executed ? html`<i>✓</i>` : nothing,
    replaced ? html`<span class="replaced">was ${vote(replaced, true)}</span>` : nothing,
  ];
  const title = facts.join(", ");
  const content = playhead
    ? html`<button @click=${() => playhead.go(position!)}>
        <span aria-hidden="true">${entry}</span><span class="hidden">${title}</span>
      </button>`
    : entry;
  return html`<td class=${classes.join(" ")} title=${title}>${content}</td>`;
}

const inBallot = ({ ballot }: FrameCell) => (ballot ? ` in ballot ${ballot}` : "");

function vote(cell: FrameCell, withBallot: boolean): TemplateResult {
  return html`<b>${cellName(cell)}</b><small>${(withBallot && cell.ballot) || nothing}</small>`;
}
