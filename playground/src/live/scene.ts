// Animates the live cluster: it decides which moment to ask the core for, and moves the messages.

import {
  type Activity,
  type FrameCell,
  type FrameMessage,
  type FrameNode,
  type Snapshot,
  WHOLE,
} from "../engine/frame";
import { Snapshots } from "../engine/snapshots";
import type { Trace } from "../model/trace";
import type { Cluster } from "./cluster";
import type { Member } from "./member";
import { roster } from "./roster";
import { printable } from "./sentence";
import { SlowMotion, TRAVEL_MS } from "./slow-motion";
import { formatCount } from "./text";

/** How long the narration of an event stays on screen once no further events arrive. */
const NEWS_MS = 3500;
/**
 * A node reports a new role before the events that explain it arrive, so the reported role is used
 * only after this long.
 */
const SETTLE_MS = 2000;
/** The longest expected delay between a node stopping and the trace reporting it. */
const STOP_MS = 700;
/** The core's label for a chosen entry that is not in the trace. */
const UNTRACED = "earlier entry";

export class Scene {
  readonly replay: SlowMotion;
  readonly snapshots: Snapshots;
  /** Whether the replay is showing the flood of messages that a step causes. */
  crowded = false;
  /** The last chosen slot that each node reported while the replay was up to date. */
  private chosen: number[] = [];
  /** The events before this position are no longer news. */
  private narrated = 0;
  /** The messages that are crossing the picture. A hurried replay may have delivered them. */
  private crossing: Snapshot["messages"] = [];

  constructor(
    private cluster: Cluster,
    readonly trace: Trace,
    redraw: () => void,
  ) {
    this.replay = new SlowMotion(trace);
    this.snapshots = new Snapshots(cluster.feed.core, redraw);
  }

  /** Advances the slow-motion replay to `now`, a value of `performance.now()`. */
  advance(now: number): FrameMessage[] {
    const { replay, trace } = this;
    const { members, leader } = this.cluster;
    // A stopped node is shown as stopped immediately, so it must not appear to send more messages.
    // Later events are still replayed, because the other nodes may already be serving requests.
    for (const [node, member] of members.entries())
      if (hasJustStopped(member, now)) replay.skipMessagesFrom(node, now);
    // The rest of a finished step is skipped, so that the picture agrees with its result.
    const { running } = this.cluster.reports;
    if (this.crowded && !running && !replay.idle) replay.skip(now, trace.count);
    replay.advance(now, trace.count);
    // The status reports describe the present, so they apply only while the replay shows it.
    const calm = replay.idle && now - replay.lastEventAt > NEWS_MS;
    const current =
      !this.chosen.length || (calm && members.every((m) => now - m.roleSince > SETTLE_MS));
    this.crowded = running !== undefined || (this.crowded && !calm);
    if (current) {
      this.chosen = members.map((m) => Number(m.status?.chosen ?? 0));
      this.narrated = replay.position;
    }
    const reports = members.map((member, n) => {
      const role = current && member === leader ? "leader" : "up";
      return `${member.down ? "down" : role}:${this.chosen[n]}`;
    });
    if (this.cluster.run.state.layout)
      this.snapshots.want(replay.position, trace.count, reports.join(" "));
    return this.snapshots.latest ? this.messages(this.snapshots.latest, now) : [];
  }

  /** Stops the replay, and asks for the position at which the user has paused. */
  pause(position: number): void {
    this.replay.skip(-Infinity, this.trace.count);
    this.snapshots.want(position, this.trace.count);
  }

  /** Returns the nodes of the present or, unless `live`, those of the trace at the playhead. */
  nodes(live: boolean): FrameNode[] {
    const { members, controlled, reports } = this.cluster;
    const traced = this.snapshots.latest?.nodes.slice(0, members.length) ?? [];
    const report = reports.latest;
    const isReported = live && report && (report.health || report.tour);
    const nodes = isReported ? roster(report, reports.disconnected) : traced;
    // The leader has the color of its entries, which follows its place in the trace.
    const leader = nodes.find(({ role }) => role === "leader")?.name;
    const place = this.snapshots.latest?.nodes.findIndex(({ name }) => name === leader) ?? -1;
    return nodes.map((node) => {
      const owner = nodes === traced ? node.owner : Math.max(place, 0);
      const cells = traced.find(({ name }) => name === node.name)?.log ?? [];
      const log = live ? this.presentLog(node, cells) : condensed(cells);
      const status = node.role === "stopped" && !controlled ? "unreachable" : node.status;
      const unseen = !log.length && !members.some((m) => m.name === node.name && !m.down);
      return { ...node, owner, log, status, logUnknown: unseen };
    });
  }

  private presentLog({ name, role }: FrameNode, traced: FrameCell[]): FrameCell[] {
    const { members, reports } = this.cluster;
    const member = members.find((m) => m.name === name);
    const step = reports.running;
    if (step?.name === "wipe" && String(step.node) === name && member?.down) return [];
    // The trace lags behind a step, and still has the entries of a disk that has been replaced.
    const counts = this.crowded || role === "learner";
    return counts ? entriesUpTo(member?.status?.chosen) : condensed(traced);
  }

  /** Returns the messages of the slow-motion replay. */
  private messages({ nodes, messages }: Snapshot, now: number): FrameMessage[] {
    const { flights } = this.replay;
    const known = new Map([...this.crossing, ...messages].map((m) => [m.id, m]));
    this.crossing = [...flights.keys()].flatMap((id) => known.get(id) ?? []);
    return this.crossing.map((m) => {
      const part = (now - flights.get(m.id)!) / TRAVEL_MS;
      const lostAt = m.lost || nodes[m.to]!.role === "stopped" ? 0.7 : 1;
      return { ...m, lost: part > lostAt, position: Math.round(WHOLE * Math.min(part, lostAt)) };
    });
  }

  /** Returns the event to describe, if there is one. */
  news(live: boolean): Activity | undefined {
    const activity = this.snapshots.latest?.activity;
    return live && activity && activity.event < this.narrated ? undefined : activity;
  }
}

/** Returns one cell that stands for the chosen beginning of a log. */
function entriesUpTo(slot: number | undefined): FrameCell[] {
  if (!slot) return [];
  return [{ slot, chosen: true, label: slot > 1 ? `${formatCount(slot)} entries` : "1 entry" }];
}

/** Replaces a log's cells with their number, up to the last one that the trace has left out. */
function condensed(log: FrameCell[]): FrameCell[] {
  const last = log.findLastIndex(({ label }) => label === UNTRACED);
  const rest = log.slice(last + 1).map((cell) => ({ ...cell, label: printable(cell.label) }));
  return [...entriesUpTo(log[last]?.slot), ...rest];
}

function hasJustStopped({ down, downSince }: Member, now: number): boolean {
  return down && now - downSince < STOP_MS;
}
