// The cluster view of the open run. It takes the place of the diagram in lessons and in the game,
// and wherever the reader chooses it.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { conceal } from "../cluster/conceal";
import { arrange, gaugeLines, type Size } from "../cluster/geometry";
import { clusterView, SELECT } from "../cluster/view";
import type { Hit } from "../diagram/scene";
import type { Cluster, Snapshot } from "../engine/frame";
import { Snapshots } from "../engine/snapshots";
import { type DiagramsApp, twoDiagrams } from "../learn/two-diagrams";
import { olderMessages } from "../model/newest-ballot";
import { clusterAt } from "../model/run-cluster";
import { hasSlowDisks } from "../model/slow-disks";
import type { Trace } from "../model/trace";
import { hasAccount } from "../model/trace-account";
import type { SettingsApp } from "../panels/settings-form";
import type { Picture } from "../state/store";
import { hidesDisks, wordedRows } from "./lesson-look";
import { isOpenEnded } from "./moves";
import { isContinued } from "./next-moves";
import { pointedMessages } from "./pointed";
import { fading } from "./reading";

/** The most lines of state that a node shows, unless a lesson specifies the rows. */
const MAX_ROWS = 3;

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

type OnPick = (hit: Hit, x: number, y: number) => void;

const snapshotsOf = new WeakMap<Trace, Snapshots>();

/** Draws the cluster at the playhead. The core answers a moment later, and `redraw` is called. */
export function clusterPicture(
  app: DiagramsApp & SettingsApp,
  box: Size,
  pick: OnPick,
  redraw: () => void,
): TemplateResult | typeof nothing {
  const { describe, layout, position, cursor, trace, pending } = app.run.state;
  if (!describe || !layout) return nothing;
  const { runBeside } = app.lessons;
  if (runBeside) return twoDiagrams(app, runBeside, box);
  const snapshots = snapshotsOf.get(trace) ?? new Snapshots(app.core, redraw);
  snapshotsOf.set(trace, snapshots);
  // While another run is pending, the core may no longer have the one on screen.
  if (!pending) snapshots.want(position, trace.count);
  const { latest, busy } = snapshots;
  const cluster = latest && compose(app, latest, cursor ?? layout.playhead(latest.events));
  // The previous run stays in the picture until the first answer, to avoid a flash.
  return html`<div aria-busy=${busy}>${cluster ? view(app, cluster, box, pick) : noChange}</div>`;
}

/** Returns the cluster at any moment of the open run, as the screen would show it. */
export async function clusterAtMoment(
  app: SettingsApp,
  position: number,
  playhead: number,
): Promise<Cluster> {
  return compose(app, await app.core.snapshot(position), playhead);
}

function compose(app: SettingsApp, snapshot: Snapshot, playhead: number): Cluster {
  const { narrator, table, state } = app.run;
  const cluster = clusterAt({
    snapshot,
    playhead,
    narrator: narrator!,
    layout: state.layout!,
    cells: table.at(snapshot.events),
    rows: rowsShown(app),
    summarizes: !wordedRows(app),
    fading: fading(app),
  });
  for (const [n, node] of cluster.nodes.entries()) node.hidden = state.hidden.includes(n);
  markOlderMessages(app, cluster, snapshot.events);
  cluster.syncsByHand = hasSlowDisks(state.text) && isOpenEnded(app);
  if (hidesDisks(app)) cluster.nodes = cluster.nodes.map(({ stored: _, ...node }) => node);
  return conceal(cluster, app.lessons.hidden);
}

/** In a run by hand, the messages of all ballots wait in the picture together. */
function markOlderMessages(app: SettingsApp, { messages }: Cluster, position: number): void {
  // A lesson's text refers to the labels that its author saw.
  if (app.run.state.describe!.schedule !== "by-hand" || app.lessons.here) return;
  const { narrator, state } = app.run;
  const sends = messages.filter((m) => !m.lost).map((m) => m.id);
  const older = olderMessages(narrator!, sends, position);
  // Someone who builds a run needs every label of the newest ballot, unless those alone are a crowd.
  const keepsNewest = isContinued(app) && sends.length - older.size <= (fading(app)?.crowd ?? 0);
  for (const m of messages) {
    if (keepsNewest && !older.has(m.id)) m.faint = false;
    // The story of a recorded run is about the messages that will arrive, however old they are.
    const arrives = state.layout!.arrowOf(m.id)!.end >= 0;
    m.older = older.has(m.id) && !arrives;
  }
}

function view(app: App, cluster: Cluster, box: Size, pick: OnPick): TemplateResult {
  const { layout, playing, selection, trace } = app.run.state;
  const selected = cluster.messages.find(
    (m) => selection?.is === "message" && selection.message === trace.message(m.id),
  );
  const act = (hit: Hit, event: Event): void => {
    const { left, top, width, height } = (event.currentTarget as Element).getBoundingClientRect();
    app.player.stop();
    pick(hit, left + width / 2, top + height);
  };
  return clusterView(cluster, arrange(cluster, scaled(cluster, box)), {
    reducedMotion: reducedMotion.matches,
    resting: !playing,
    selected: selected?.id,
    pointed: pointedMessages(),
    selectedNode: selection?.is === "node" ? selection.node : undefined,
    verb: () => SELECT,
    onNode: (node, event) => act({ is: "node", node }, event),
    onMessage(id, event) {
      const { send, end } = layout!.arrowOf(id)!;
      act({ is: "arrow", send, end }, event);
    },
  });
}

/**
 * Returns the names of the protocol variables to show beside the nodes. A lesson chooses its own.
 * Otherwise the first few are shown, except for the log and the role, which are drawn anyway.
 */
function rowsShown(app: App): string[] {
  const { describe, words } = app.run.state;
  const chosen = wordedRows(app);
  if (chosen) return chosen;
  const all = describe!.rows.map((row) => row.name);
  const preferred = describe!.tables?.[words]?.filter((name) => all.includes(name));
  const drawn = ["log", "leader", "role"];
  const rows = (preferred?.length ? preferred : all).filter((name) => !drawn.includes(name));
  // The limit applies per node, so that the acceptors' rows do not displace the proposers'.
  const counts = describe!.nodes.map(() => 0);
  return rows.filter((name) => {
    const nodes = describe!.rows.find((row) => row.name === name)?.nodes ?? [...counts.keys()];
    const fits = nodes.every((n) => counts[n]! < MAX_ROWS);
    if (fits) for (const n of nodes) counts[n]!++;
    return fits;
  });
}

/** The size to lay the cluster out in. The picture is then scaled to fill its box. */
export function scaled(cluster: Cluster, { width, height }: Size): Size {
  const narrow = width < 680;
  const lines = (cluster.rows ?? 0) + gaugeLines(cluster);
  const needed = (narrow ? 220 : 300) + lines * (narrow ? 22 : 20);
  // Magnify the picture in a large box, so that an audience can read it from the back of a room.
  const few =
    cluster.nodes.length <= 5 && cluster.nodes.filter((node) => !node.upper).length <= 2;
  const wanted = Math.max(1, Math.min(width / (few ? 690 : 860), height / (few ? 460 : 540)));
  const scale = Math.max(0.1, Math.min(wanted, height / needed));
  return { width: width / scale, height: height / scale };
}

/** The buttons that switch between the cluster view and the diagram. */
export function pictureChoice(app: App): TemplateResult {
  // The cluster view would have to guess the state of a silent node, and contradict the account.
  if (app.lessons.runBeside || hasAccount(app.run.state.trace)) return html``;
  const choose = (picture: Picture): void => {
    // Only the diagram can show the "Why?" highlight or a partition being drawn, so end both.
    if (picture === "cluster") app.run.set({ focus: undefined });
    app.store.set({ picture, drawsPartition: false });
  };
  const conceals = app.calm && app.lessons.hidden.length > 0;
  const about = conceals ? "Available once every node is revealed" : "The whole run over time";
  const choice = (picture: Picture, name: string, title: string, disabled = false) =>
    html`<button title=${title} aria-pressed=${picture === app.picture} ?disabled=${disabled}
      @click=${() => choose(picture)}>${name}</button>`;
  return html`<div class="choice pictures" role="group" aria-label="Picture">
    ${choice("cluster", "Cluster", "The nodes and the messages in flight")}
    ${choice("diagram", "Diagram", about, conceals)}
  </div>`;
}
