// The first screen of a real cluster. It has Play's layout, and shares Play's styles.

import { html, nothing, render, type TemplateResult } from "lit-html";
import type { Picture } from "../state/store";
import type { ClusterApp } from "./cluster";
import { healthView, verdict } from "./health";
import { openIncidentDiagram } from "./incident-diagram";
import { electionView, incidentHeading, incidentToShow, incidentView } from "./incident-view";
import { saveLastMinute } from "./last-minute";
import { livePicture } from "./picture";
import type { Replay } from "./replay";
import { currentHealth } from "./report";
import { tourView } from "./tour";

let root: HTMLElement | undefined;

/** Draws the overview, or removes it if another view is open. */
export function drawOverview(app: ClusterApp): void {
  if (!app.cluster.showsOverview) return root?.remove();
  const isNew = !root;
  root ??= Object.assign(document.createElement("div"), { id: "play" });
  if (!root.isConnected) document.getElementById("top")!.after(root);
  app.cluster.incidents.follow(incidentToShow(app.cluster));
  const hadElection = root.querySelector(".election") !== null;
  render(overview(app), root);
  followElection(app, hadElection);

  const scene = root.querySelector<HTMLElement>(".scene")!;
  const redraw = () => app.store.changed();
  if (isNew) new ResizeObserver(redraw).observe(scene);
  const box = { width: scene.clientWidth, height: scene.clientHeight };
  render(replayOf(app) ? nothing : livePicture(app, box, undefined, redraw), scene);
}

function replayOf({ cluster }: ClusterApp): Replay | undefined {
  return cluster.showsIncident ? cluster.incidents.watched?.replay : undefined;
}

/** Moves the focus into an election that has just opened, or back to the button that opened it. */
function followElection(app: ClusterApp, hadElection: boolean): void {
  const replay = replayOf(app);
  if (replay && !hadElection) {
    replay.focus();
    root!.querySelector(".election")!.scrollIntoView({ block: "start" });
  }
  if (!replay && hadElection && document.activeElement === document.body)
    root!.querySelector<HTMLElement>(".watch")?.focus();
}

function overview(app: ClusterApp): TemplateResult {
  const { controlled, members, reports, showsKeys } = app.cluster;
  const processes =
    members.length === 1
      ? "One real process on your machine runs Paxos to keep a log."
      : `${members.length} real processes on your machine run Paxos to keep one log.`;
  const title = controlled && !reports.stale ? `${processes} Try to break it.` : verdict(reports);
  const replay = replayOf(app);
  const reviews = app.cluster.showsIncident && !replay;
  const classes = [controlled && "guided", reviews && "reviewing", replay && "replaying"];
  return html`<main class=${classes.filter(Boolean).join(" ")}>
    <div class="guide" role="region" aria-label="Guide" tabindex="0">
      <h1 class="problem" .textContent=${title}></h1>
      ${showsKeys ? keys(app) : tourView(app)} ${healthView(reports)}
    </div>
    ${reviews ? incidentHeading(app) : nothing}
    <div class="scene"></div>
    ${reviews ? incidentView(app) : nothing}
    ${replay ? electionView(app, replay) : nothing}
    ${actionBar(app)}
  </main>`;
}

function keys({ cluster }: ClusterApp): TemplateResult {
  const client = cluster.members.find((m) => m.listing.pid)?.listing.client;
  const hasLeader = Boolean(currentHealth(cluster.reports)?.leader);
  const terminal = html`<p class="remark">Any etcd client works too, and so does this:
    <code class="shell" .textContent=${`synod put colour red --endpoint ${client}`}></code></p>`;
  const refusal = html`<p>This node does not serve keys to its page. To allow that, start it with
    <code>--http-kv</code>.</p>`;
  return html`<section class="store" aria-label="Keys" tabindex="-1">
    ${cluster.keys?.view(cluster.controlled, hasLeader) ?? refusal} ${client ? terminal : nothing}
  </section>`;
}

function actionBar(app: ClusterApp): TemplateResult {
  const { cluster, store } = app;
  const toggleKeys = (): void => {
    cluster.showsKeys = !cluster.showsKeys;
    if (cluster.showsKeys) void cluster.keys?.list.load();
    drawOverview(app);
    root!.querySelector<HTMLElement>(".store")?.focus();
  };
  const open = (picture: Picture) => (): void => {
    if (picture === "diagram" && openIncidentDiagram(app)) return;
    cluster.catchBack();
    cluster.showDetails(true);
    store.set({ tab: "cluster", picture });
  };
  return html`<div class="action-bar">
    <button class="button" aria-expanded=${cluster.showsKeys} @click=${toggleKeys}>Keys</button>
    <button class="button" @click=${open("diagram")}>Diagram</button>
    <button class="button" @click=${open("cluster")}>Events</button>
    <button class="button long" ?disabled=${!cluster.hasLastMinute}
      @click=${() => saveLastMinute(app)}>Save the last minute</button>
  </div>`;
}
