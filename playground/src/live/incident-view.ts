// The large area of the overview after a step, a kill or a restart: the timeline and the account
// beside the nodes, or the replay of an election in their place.

import { html, nothing, type TemplateResult } from "lit-html";
import { withCodeSpans } from "../panels/placeholder";
import type { Offer } from "../state/store";
import { timelineView } from "../timeline/view";
import { icon } from "../ui/icons";
import { currentStep, reportOf } from "./actions";
import type { Cluster, ClusterApp } from "./cluster";
import type { Incident, RecordedElection } from "./incidents";
import type { Replay } from "./replay";

/** Returns the number of the incident that belongs beside the guide, or 0. */
export function incidentToShow(cluster: Cluster): number {
  const { reports, incidents } = cluster;
  if (reports.running) return 0;
  const byHand = reports.latest?.tour?.incident;
  if (byHand && byHand !== incidents.dismissed) return byHand;
  return reportOf(cluster, currentStep(cluster))?.incident ?? 0;
}

/** Whether the incident is known to go on. Once `synod play` has stopped, nothing is known. */
function goesOn({ incidents, reports }: Cluster): boolean {
  return Boolean(incidents.current?.ongoing) && !incidents.error && !reports.stale;
}

export function incidentHeading(app: ClusterApp): TemplateResult {
  const { cluster } = app;
  const report = reportOf(cluster, currentStep(cluster));
  const isOfStep = report?.incident === cluster.incidents.id;
  // The result of a step is shown before its trace has been merged.
  const expectsElection = isOfStep && currentStep(cluster).hitsLeader && Boolean(report.result);
  const past = isOfStep ? "What happened in this step" : "What happened";
  return html`<div class="incident-heading">
    <h2 id="incident-title" .textContent=${goesOn(cluster) ? "What is happening" : past}></h2>
    ${electionButtons(app, expectsElection)}
  </div>`;
}

function electionButtons(
  app: ClusterApp,
  expectsElection: boolean,
): TemplateResult | typeof nothing {
  const { incidents } = app.cluster;
  const { current, error } = incidents;
  const earlier = [...(current?.elections ?? [])];
  const latest = earlier.pop();
  const isAwaited = expectsElection && !current && !error;
  if (!latest && !isAwaited) return nothing;

  const watch = (election: RecordedElection | undefined): void => {
    app.cluster.catchBack();
    if (election) incidents.watch(election);
    else incidents.awaitsElection = true;
    app.store.changed();
  };
  const openEarlier = (event: Event): void => {
    const from = event.currentTarget as HTMLElement;
    const { left: x, bottom } = from.getBoundingClientRect();
    const items = earlier.map(
      (election): Offer => [election.replay.title, () => watch(election)],
    );
    app.store.set({ menu: { x, y: bottom + 4, title: () => "Earlier elections", items, from } });
  };

  const label = incidents.awaitsElection ? "Loading the election…" : "Watch the election";
  const more = html`<button class="button earlier" aria-haspopup="menu"
    aria-label="Earlier elections" @click=${openEarlier}>Earlier${icon("down")}</button>`;
  return html`<button class="button filled watch" @click=${() => watch(latest)}>
      ${icon("play")}<span .textContent=${label}></span>
    </button>
    ${earlier.length ? more : nothing}`;
}

export function incidentView(app: ClusterApp): TemplateResult {
  const { incidents } = app.cluster;
  const { current, error } = incidents;
  const retry = (): void => {
    void incidents.load();
    app.store.changed();
  };
  const status = error
    ? html`<p class="failed">The recordings could not be read: ${error}.</p>
        <button class="button" @click=${retry}>Read them again</button>`
    : html`<p class="remark">Reading the nodes' recordings…</p>`;
  const notice = html`<p class="remark ongoing">This is not over. The timeline grows until all
    nodes work again.</p>`;
  return html`<section class="incident" aria-labelledby="incident-title" tabindex="0"
    aria-busy=${!current && !error}>
    ${goesOn(app.cluster) ? notice : nothing} ${current ? evidence(current) : status}
  </section>`;
}

function evidence({ timeline, account }: Incident): TemplateResult {
  const lines = account.map(({ clock, text }) =>
    clock
      ? html`<li><time>${clock}</time> <span>${withCodeSpans(text)}</span></li>`
      : html`<li class="remark">${withCodeSpans(text)}</li>`,
  );
  return html`${timeline ? timelineView(timeline) : nothing}
    <ol class="incident-account" aria-label="Account">${lines}</ol>`;
}

export function electionView(app: ClusterApp, replay: Replay): TemplateResult {
  const leave = () => app.cluster.leaveElection();
  return html`<section class="election" aria-labelledby="election-title">
    <div class="incident-heading">
      <div>
        <h2 id="election-title" .textContent=${replay.election.title}></h2>
        <p class="remark">This is Paxos in slow motion, from the messages that your nodes recorded.</p>
      </div>
      <button class="button" title="Back to the timeline (Esc)" @click=${leave}>
        Back to the timeline
      </button>
    </div>
    ${replay.screen} ${replay.contents}
  </section>`;
}
