// The guide beside the cluster of `synod play`: the current step, its progress and its result.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Offer } from "../state/store";
import { icon } from "../ui/icons";
import {
  chooseStep,
  currentStep,
  isSecondClick,
  reportOf,
  restartAll,
  runStep,
  startAfresh,
  stoppedMembers,
} from "./actions";
import { chart } from "./chart";
import type { ClusterApp } from "./cluster";
import { incidentToShow } from "./incident-view";
import { type Loss, lossOfMajority, type StepReport, type StepResult } from "./report";
import { activity, outcome, type Step, steps } from "./steps";
import { formatCount, formatDuration, prose } from "./text";

/** If a healthy cluster takes longer for a write, the machine distorts the measured pause. */
const SLOW_WRITE_MS = 50;

const LOSSES: Record<Loss, string> = {
  stopped: "Too many nodes are stopped. Writes wait until a majority of them runs again.",
  silent: "Too many nodes do not answer. Writes wait until a majority of them answers again.",
  destroyed:
    "Too many nodes have lost their data, so the rest cannot know which writes were confirmed.",
};

export function tourView(app: ClusterApp): TemplateResult | typeof nothing {
  const { cluster } = app;
  const { latest, running } = cluster.reports;
  const tour = latest?.tour;
  if (!tour) return nothing;
  const loss = lossOfMajority(latest);
  if (loss && !running) return lostMajority(app, loss, tour.temporary);
  if (tour.unavailable)
    return html`<section class="instruction">
      <h2>Click a node to kill it</h2>
      <p class="setting">A guided tour is also available. ${prose(tour.unavailable)}</p>
    </section>`;
  const step = currentStep(cluster);
  const report = reportOf(cluster, step);
  const segment = (other: Step) => {
    const passed = reportOf(cluster, other)?.result?.missing === 0;
    return html`<i class=${other === step ? "current" : passed ? "won" : ""}></i>`;
  };
  const failure = report?.error && `The step ended without a result: ${report.error}.`;
  const result = report?.result && outcome(step, report.confirmed, report.result);
  const text = running ? activity(step, running) : result || failure || step.setting;
  // Beside the timeline of a later outage, a green result would read as the verdict on that outage.
  const isOutdated = result && incidentToShow(cluster) !== (report.incident ?? 0);
  const tone = failure || report?.result?.missing ? "failed" : isOutdated ? "outdated" : "";
  const remark = html`<p class="remark">This result is from the earlier step. The timeline shows a
    later incident.</p>`;
  return html`<section class="instruction" data-phase=${report?.phase ?? nothing}>
      <button class="steps" aria-haspopup="menu" title="Go to another step"
        @click=${(event: Event) => openSteps(app, event.currentTarget as HTMLElement)}>
        <span class="segments">${steps.map(segment)}</span>
        <span .textContent=${`Step ${steps.indexOf(step) + 1} of ${steps.length}`}></span>
        ${icon("down")}
      </button>
      <h2 .textContent=${step.title}></h2>
      ${isOutdated ? remark : nothing}
      <p class="${result ? "measured" : "task"} ${tone}" role="status" .textContent=${text}></p>
      ${report && !failure ? chart(step, report) : nothing}
      ${report?.result ? explanation(step, report, report.result) : nothing}
      ${buttons(app, offers(app, step, report))}
    </section>
    ${summary(app)}`;
}

function explanation(step: Step, report: StepReport, result: StepResult): TemplateResult {
  if (result.missing)
    return html`<p class="reason">Unless you changed those keys, please report this as a bug.</p>`;
  const before = formatDuration(result.pause_before);
  const busy = `This machine is slow or busy: even before the fault, a write took ${before}.`;
  return html`${result.pause_before > SLOW_WRITE_MS ? html`<p class="remark">${busy}</p>` : nothing}
    <p class="reason">${prose(step.explain(report, result))}</p>
    <p class="reason" .textContent=${step.etcd}></p>`;
}

function offers(app: ClusterApp, step: Step, report: StepReport | undefined): Offer[] {
  const { cluster } = app;
  // The button stays, so that it keeps the keyboard's focus for the next step.
  if (cluster.reports.running) return [["Measuring…", () => undefined]];
  if (stoppedMembers(cluster).length) return [restartOffer(app)];
  const run = () => runStep(app, step);
  if (!report) return [[step.title, run]];
  if (!report.result) return [["Try again", run], resetOffer(app)];
  const next = steps.find((other) => !reportOf(cluster, other)?.result);
  const again: Offer = ["Run again", run];
  if (!next) return [["Learn how it works", () => location.assign("#learn")], again];
  return [[`Next: ${next.title.toLowerCase()}`, () => runStep(app, next)], again];
}

function restartOffer(app: ClusterApp): Offer {
  const [first, second] = stoppedMembers(app.cluster);
  return [second ? "Restart the nodes" : `Restart node ${first?.name}`, () => restartAll(app)];
}

function resetOffer(app: ClusterApp): Offer {
  return ["Start a new, empty cluster", () => startAfresh(app)];
}

function buttons({ cluster }: ClusterApp, all: Offer[]): TemplateResult {
  const { stale, running } = cluster.reports;
  const busy = stale || cluster.pending.size > 0 || running !== undefined;
  return html`<div class="proceed">
    ${all.map(
      ([label, act], i) => html`<button class="button ${i ? "" : "filled"}" aria-disabled=${busy}
        .textContent=${label} @click=${(event: Event) => busy || isSecondClick(event) || act()}></button>`,
    )}
  </div>`;
}

function lostMajority(app: ClusterApp, loss: Loss, temporary: boolean): TemplateResult {
  const all = stoppedMembers(app.cluster).length ? [restartOffer(app)] : [];
  return html`<section class="instruction no-majority">
    <h2>The majority is gone</h2>
    <p class="task" role="alert" .textContent=${LOSSES[loss]}></p>
    ${buttons(app, temporary ? [...all, resetOffer(app)] : all)}
  </section>`;
}

/** Puts the results side by side, once there are several. */
function summary({ cluster }: ClusterApp): TemplateResult | typeof nothing {
  const rows = steps.flatMap((step) => {
    const { result, confirmed = 0 } = reportOf(cluster, step) ?? {};
    if (!result) return [];
    return html`<tr>
      <th scope="row" .textContent=${step.title}></th>
      <td .textContent=${formatDuration(result.pause)}></td>
      <td .textContent=${`${formatCount(result.missing)} of ${formatCount(confirmed)}`}></td>
    </tr>`;
  });
  if (rows.length < 2) return nothing;
  const columns = ["In this run", "Pause", "Writes lost"];
  return html`<table class="measurements">
    <thead><tr>${columns.map((name) => html`<th scope="col">${name}</th>`)}</tr></thead>
    <tbody>${rows}</tbody>
  </table>`;
}

function openSteps(app: ClusterApp, from: HTMLElement): void {
  const { cluster, store } = app;
  const items = steps.map((step, i): Offer => {
    const choose = () => chooseStep(app, step);
    return [`${i + 1}. ${step.title}${reportOf(cluster, step)?.result ? " ✓" : ""}`, choose];
  });
  items.push(resetOffer(app));
  const { left: x, bottom } = from.getBoundingClientRect();
  store.set({ menu: { x, y: bottom + 4, title: () => "Steps", items, from } });
}
