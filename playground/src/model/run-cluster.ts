// Animates the core's snapshot of a recorded run, and words it in the reader's notation. It uses
// the diagram's time axis, so runs without a clock are animated too, and idle time is skipped.

import { RED } from "../engine/core.gen";
import {
  type Cluster,
  type FrameMessage,
  type FrameNode,
  RED_OWNER,
  type Snapshot,
  WHOLE,
} from "../engine/frame";
import type { Arrow, Layout } from "../engine/layout";
import { hueNamedIn } from "../engine/statements";
import { type Fading, faintMessages } from "./faint";
import type { Narrator } from "./narration";

export interface Moment {
  snapshot: Snapshot;
  narrator: Narrator;
  layout: Layout;
  /** The playhead on the layout's axis. */
  playhead: number;
  /** The table of state at the snapshot; see TableState. */
  cells: Int32Array;
  /**
   * The lines of state to show. Each is the name of a protocol variable, or a template text with
   * such names in braces.
   */
  rows: string[];
  /** Whether a server of a replicated log shows Play's short status instead of those lines. */
  summarizes?: boolean;
  fading?: Fading | undefined;
}

/**
 * The distance in pixels that the playhead moves while a message is animated leaving its sender or
 * approaching its receiver.
 */
const GLIDE = 70;
/** A lost message is drawn as a cross until the playhead has moved this many pixels further. */
const LINGER = 60;
/** Limits on the number of messages and the length of labels, which keep the picture readable. */
const MAX_MESSAGES = 60;
const LONGEST_LABEL = 26;
const LONGEST_CELL = 10;

export function clusterAt(moment: Moment): Cluster {
  const { snapshot, narrator, layout } = moment;
  const { describe } = narrator;
  const coloured = <Part extends Owned>(part: Part, label: string) =>
    withColour(part, label, layout);
  const arrows = snapshot.messages.flatMap((m) => (!m.heartbeat && layout.arrowOf(m.id)) || []);
  const faint = faintMessages(arrows, snapshot.events, moment.fading);
  const rowsOf = (n: number) =>
    moment.summarizes && snapshot.nodes[n]!.summary ? [] : moment.rows;
  const nodes = snapshot.nodes.map((node, n): FrameNode => {
    const { lease } = node;
    const accepted = acceptedBy(moment, n);
    const status = (moment.summarizes && node.summary) || node.status;
    const holder = lease?.holder;
    return {
      ...withColouredLog(node, layout),
      ...(lease && {
        lease: { ...lease, colour: holder === undefined ? holder : layout.colourOf(holder) },
      }),
      // In Play, a visitor stops a server. Scenarios, lessons and the account say that it is down.
      status: status === "stopped" ? "down" : status,
      rows: rowsOf(n).flatMap((row) => line(moment, row, n) ?? []),
      accepted: accepted && coloured(accepted, accepted.value),
    };
  });
  const messages = messagesAt(moment).map((m) => {
    // The diagram's label for a change of members is too long, and a batch has no value in it.
    const label = m.kind === "members" ? m.label : narrator.label(m.id);
    const fits = label.length <= LONGEST_LABEL;
    const shown = fits ? label : `${label.slice(0, LONGEST_LABEL - 1)}…`;
    return { ...coloured(m, label), label: shown, faint: faint.has(m.id) };
  });
  const hasRow = (n: number) => (row: string) =>
    describe.rows.find((r) => r.name === rowsIn(row)[0])?.nodes?.includes(n) ?? true;
  // The clients of a log stand in the corners, and need no space around the servers.
  const reservedRows = (_: FrameNode, n: number) =>
    moment.summarizes && describe.hasLog && nodes[n]!.upper
      ? 0
      : rowsOf(n).filter(hasRow(n)).length;
  // Outside a lesson, a list of members that are simply all the servers says nothing.
  const hasSameMembers = snapshot.eras?.length === 1 && !nodes.some((node) => node.outsider);
  return {
    ...snapshot,
    ...(moment.summarizes && hasSameMembers && { eras: undefined }),
    nodes,
    messages,
    coloursValues: layout.coloursValues,
    quorums: (snapshot.quorums ?? []).map((quorum) => coloured(quorum, quorum.value)),
    rows: Math.max(0, ...nodes.map(reservedRows)),
    longestCell: Math.min(snapshot.longestCell ?? 0, LONGEST_CELL),
  };
}

type Owned = { owner?: number | undefined };

/** Replaces the `owner` of a part by the color that the diagram gives to it, or to its label. */
function withColour<Part extends Owned>(part: Part, label: string, layout: Layout): Part {
  if (layout.coloursValues) return { ...part, owner: ownerOfColour(label) };
  return { ...part, owner: part.owner === undefined ? undefined : layout.colourOf(part.owner) };
}

/** Returns a node of a snapshot in the diagram's colors, with its log ready to be drawn. */
export function withColouredLog(node: FrameNode, layout: Layout): FrameNode {
  const log = node.log.map((cell) => ({
    ...withColour(cell, cell.label, layout),
    label: shortLabel(cell.label),
  }));
  return { ...withColour(node, "", layout), log };
}

/** Returns the value that a node has accepted, if its lines of state show that value too. */
function acceptedBy(moment: Moment, node: number): FrameNode["accepted"] {
  const showsValue = (row: string) =>
    rowsIn(row).includes("accepted_value") && line(moment, row, node);
  const value = moment.rows.some(showsValue) && line(moment, "{accepted_value}", node)?.text;
  if (!value) return undefined;
  // The state is ahead of the last vote until the disk has synced.
  const vote = moment.snapshot.nodes[node]!.accepted;
  return { value, owner: vote?.value === value ? vote.owner : undefined };
}

/** Returns the `owner` that has the color named in a label. */
function ownerOfColour(label: string): number | undefined {
  const hue = hueNamedIn(label);
  return hue === RED ? RED_OWNER : hue ? hue - 1 : undefined;
}

/**
 * Shortens a view that does not fit in a cell, such as {1,{Rome,Lima}}, to Rome+Lima. The view's
 * number is that of its slot.
 */
function shortLabel(label: string): string {
  const servers = label.length > LONGEST_CELL && /^\{\d+,\{(.+)\}\}$/.exec(label)?.[1];
  return servers ? servers.replaceAll(",", "+") : label;
}

const BRACES = /\{(\w+)\}/g;

function rowsIn(row: string): string[] {
  return row.includes("{") ? [...row.matchAll(BRACES)].map((m) => m[1]!) : [row];
}

/**
 * Returns one line of a node's state, or undefined if a variable in it has no value at that node.
 */
function line(moment: Moment, row: string, node: number): Row | undefined {
  const { narrator, cells, snapshot } = moment;
  const { trace, describe } = narrator;
  const texts = new Map<string, string>();
  let [fresh, title] = [false, ""];
  for (const name of rowsIn(row)) {
    const r = describe.rows.findIndex((candidate) => candidate.name === name);
    const change = r < 0 ? -1 : cells[r * describe.nodes.length + node]!;
    const cell = change < 0 ? undefined : trace.changeCell(change);
    const text =
      cell?.is === "state" ? narrator.history(cell.history) : cell && "text" in cell && cell.text;
    if (!text) return undefined;
    texts.set(name, text);
    title = narrator.row(r);
    const event = trace.changeEvent(change);
    // One protocol step produces several events, so a change stays highlighted for four events.
    fresh ||= event >= 0 && snapshot.events - event <= 4;
  }
  const text = row.includes("{")
    ? row.replace(BRACES, (_, name: string) => texts.get(name)!)
    : `${title} = ${texts.get(row)}`;
  return { text, fresh };
}
type Row = NonNullable<FrameNode["rows"]>[number];

/** Places the messages in flight, and those just lost, on their links. */
export function messagesAt(moment: Omit<Moment, "cells" | "rows">): FrameMessage[] {
  const { snapshot, layout, playhead, narrator } = moment;
  const { openAt } = narrator.describe;
  const messages = snapshot.messages.flatMap((message) => {
    const arrow = layout.arrowOf(message.id);
    if (!arrow) return []; // the reader has hidden this kind of message
    // The scenario's `open here` line marks the end of its setup. Once playback is past that line,
    // hide the messages that were lost during the setup, because they would be a distraction.
    const inSetup = arrow.end < openAt && openAt < snapshot.events;
    if (message.lost && (inSetup || arrow.x2 < playhead - LINGER)) return [];
    if (arrow.isStub && arrow.x2 < playhead - LINGER) return [];
    return { ...message, position: Math.round(WHOLE * progress(arrow, playhead)) };
  });
  return messages.slice(-MAX_MESSAGES);
}

/** A message glides to the middle of its link, waits there if it is slow, and glides on. */
function progress(a: Arrow, playhead: number): number {
  const glide = a.end < 0 ? GLIDE : Math.max(1, Math.min(GLIDE, (a.x2 - a.x1) / 2));
  const half = (distance: number) => Math.max(0, Math.min(distance / glide, 1)) / 2;
  const arriving = a.end < 0 || a.lost ? 0 : half(playhead - a.x2 + glide);
  return (a.lost && playhead >= a.x2 ? 0.5 : half(playhead - a.x1)) + arriving;
}
