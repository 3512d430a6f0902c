// Chooses the slots that Play's tables of the logs show.

import { html, nothing, type TemplateResult } from "lit-html";
import { colourOf } from "../cluster/colour";
import { MAX_SLOTS } from "../cluster/columns";
import { clamp } from "../cluster/geometry";
import { cellName, logKey, logTable, slotCell } from "../cluster/log-table";
import type { Frame, FrameNode } from "../engine/frame";
import { servers } from "./actions";

const EVIDENCE_SLOTS = 4;

/** The table of the newest slots that fit. Its columns stay in place while the logs grow. */
export function newestSlotsTable(frame: Frame, width: number): TemplateResult {
  const rows = servers(frame).filter((node) => !node.hidden);
  const cells = rows.flatMap((node) => node.log);
  const letters = Math.max(5, ...cells.map((c) => cellName(c).length + (c.ballot?.length ?? 0)));
  const count = clamp(Math.floor((width - 120) / (7.2 * letters + 28)), 2, MAX_SLOTS);
  const newest = Math.max(1, ...cells.map((cell) => cell.slot - count + 1));
  // A slot with two chosen values matters more than the newest slots.
  const disputed = cells.find((cell) => cell.disputed)?.slot;
  const first = Math.min(newest, disputed ?? newest);
  const columns = Array.from({ length: count }, (_, i) => ({
    first: first + i,
    last: first + i,
  }));
  // The key has space for one line only.
  return html`${logTable(rows, columns)}${logKey([])}`;
}

/** Returns the frame with logs that end near its conflict, so that `count` cells include it. */
export function showingConflict(frame: Frame, count: number): Frame {
  const { slot, staleServer } = frame.conflict ?? {};
  if (!slot || staleServer) return frame;
  const nodes = frame.nodes.map((node) => ({
    ...node,
    log: node.evidence?.filter((cell) => cell.slot <= Math.max(slot, count)) ?? node.log,
  }));
  return { ...frame, nodes };
}

/**
 * The slots of all logs that show the frame's conflict. Without one, they include the slot that a
 * safeguard has `saved`. If that is 0 too, they are the newest slots.
 */
export function evidenceTable(frame: Frame, saved: number): TemplateResult {
  const rows = servers(frame).filter((node) => !node.hidden);
  const cellsOf = (node: FrameNode) => node.evidence ?? node.log;
  const newest = Math.max(1, ...rows.flatMap(cellsOf).map((cell) => cell.slot));
  const { slot: marked = saved, staleServer } = frame.conflict ?? {};
  // After a stale read the logs do not conflict, so the server that answered is marked instead.
  const outline = staleServer ? "" : frame.conflict ? "disputed" : "saved";
  const first = Math.max(1, Math.min(newest - EVIDENCE_SLOTS + 1, marked || newest));
  const slots = Array.from({ length: EVIDENCE_SLOTS }, (_, i) => first + i);
  const cell = (node: FrameNode, slot: number) =>
    slotCell(cellsOf(node), slot, { mark: slot === marked ? outline : "", withBallot: false });
  return html`<table class="log-table evidence" aria-label="The logs" translate="no">
    <thead>
      <tr>
        <th scope="col">Log</th>
        ${slots.map((slot) => html`<th scope="col">Slot ${slot}</th>`)}
      </tr>
    </thead>
    <tbody>
      ${rows.map(
        (node) => html`<tr class="is-${node.role} ${colourOf(node.owner)}">
          <th scope="row" class=${node.name === staleServer ? "wrong" : nothing}>${node.name}</th>
          ${slots.map((slot) => cell(node, slot))}
        </tr>`,
      )}
    </tbody>
  </table>`;
}
