// Draws the live cluster in the cluster view, with a sentence below it. The members and their roles
// come from the latest report, and the logs and messages from the nodes' traces.

import { html, nothing, type TemplateResult } from "lit-html";
import { arrange, clamp, type Size } from "../cluster/geometry";
import { clusterView, SELECT } from "../cluster/view";
import type { Hit } from "../diagram/scene";
import type { FrameMessage, FrameNode } from "../engine/frame";
import { messagesAt } from "../model/run-cluster";
import { currentStep, invitesKill, isSecondClick, runStep, toggleProcess } from "./actions";
import type { ClusterApp } from "./cluster";
import { Scene } from "./scene";
import { describe, printable } from "./sentence";

/** The height in pixels of the narration below the picture; see live.css. */
const NARRATION = 84;

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

let scene: Scene | undefined;
let nextFrame = 0;

/** `pick` selects a node or a message. The overview has no panel that could show one. */
export function livePicture(
  app: ClusterApp,
  box: Size,
  pick: ((hit: Hit, x: number, y: number) => void) | undefined,
  redraw: () => void,
): TemplateResult | typeof nothing {
  const { cluster, run } = app;
  const { trace, moved, playing, selection } = run.state;
  if (scene?.trace !== trace) scene = new Scene(cluster, trace, () => app.store.changed());
  const inFlight = moved ? pausedMessages(app, scene) : scene.advance(performance.now());
  const nodes = scene.nodes(!moved);
  if (!nodes.length) return nothing;
  // The replay is animated by the clock, so redraw it even if the state has not changed.
  cancelAnimationFrame(nextFrame);
  if (!scene.replay.idle) nextFrame = requestAnimationFrame(redraw);

  const traced = scene.snapshots.latest?.nodes.map(({ name }) => name) ?? [];
  const placeOf = (node: number) => nodes.findIndex(({ name }) => name === traced[node]);
  const isOld = cluster.reports.stale && !moved;
  // A step sends too many messages for labels, so they are drawn as dots.
  const isBusy = !moved && scene.crowded;
  const messages = (isOld ? [] : inFlight)
    .map((m) => ({ ...m, from: placeOf(m.from), to: placeOf(m.to), label: printable(m.label) }))
    .filter((m) => moved || (isUp(nodes[m.from]) && isUp(nodes[m.to])))
    .map((m) => (isBusy ? { ...m, heartbeat: true } : m));
  const sentences = describe(cluster, isBusy ? undefined : scene.news(!moved));

  const select = (hit: Hit, event: Event): void => {
    const { left, bottom } = (event.currentTarget as Element).getBoundingClientRect();
    pick?.(hit, left, bottom);
  };
  // A click must not stop a process while the picture shows the past, or spoil a measurement.
  const processOf = ({ name }: FrameNode) =>
    moved || cluster.reports.running
      ? undefined
      : cluster.members.find((m) => m.name === name && m.action);
  const suggested = invitesKill(cluster) ? nodes.filter(({ role }) => role === "leader") : [];
  const picture = { nodes, messages, longestCell: box.width < 680 ? 14 : 18 };
  // The logs take much of the width, so three nodes would form a spike if they filled the height.
  const tallest = nodes.length === 3 ? Math.max(0.56 * box.width, 360) : Infinity;
  const size = { width: box.width, height: clamp(box.height - NARRATION, 200, tallest) };
  const view = clusterView(picture, arrange(picture, size), {
    reducedMotion: reducedMotion.matches,
    resting: moved && !playing,
    suggested,
    selected: messages.find(
      (m) => selection?.is === "message" && selection.message === trace.message(m.id),
    )?.id,
    selectedNode: selection?.is === "node" ? placeOf(selection.node) : undefined,
    verb: (node) =>
      processOf(node)?.action?.replace("Stop", "Kill") ??
      (pick && traced.includes(node.name) ? SELECT : undefined),
    onNode(index, event) {
      const node = nodes[index]!;
      const member = processOf(node);
      if (!member) select({ is: "node", node: traced.indexOf(node.name) }, event);
      else if (isSecondClick(event)) return;
      else if (suggested.includes(node)) runStep(app, currentStep(cluster));
      else toggleProcess(app, member);
    },
    onMessage(send, event) {
      if (pick && !moved) app.go(send + 1);
      select({ is: "arrow", send, end: -1 }, event);
    },
  });
  return html`<div class="live-picture ${isOld ? "old" : ""}">${view}</div>
    <div class="narration">
      <p class="says" role="status" .textContent=${sentences[0]}></p>
      <p class="because" .textContent=${sentences[1]}></p>
    </div>`;
}

function isUp(node: FrameNode | undefined): boolean {
  return node !== undefined && node.role !== "stopped" && node.role !== "paused";
}

function pausedMessages(app: ClusterApp, paused: Scene): FrameMessage[] {
  const { run } = app;
  const { narrator } = run;
  const { layout, position } = run.state;
  // Pausing moves the playhead to the end of the trace, but the slow-motion replay may lag behind.
  // Pause at the moment that the replay was showing instead.
  if (position === layout?.count && paused.replay.position < position)
    app.go(paused.replay.position);
  paused.pause(run.state.position);
  const snapshot = paused.snapshots.latest;
  if (!snapshot || !narrator || !layout) return [];
  const playhead = run.state.cursor ?? layout.playhead(snapshot.events);
  return messagesAt({ snapshot, narrator, layout, playhead });
}
