// The heading above a run that does not come from a scenario: the live cluster, or a file.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { countEvents } from "../model/trace-account";
import { icon } from "../ui/icons";
import type { ClusterApp } from "./cluster";
import { extentOf, several } from "./extent";
import { saveLastMinute } from "./last-minute";
import { summary } from "./sentence";

export function traceHeader(app: App): TemplateResult {
  const { broken } = app.run.state;
  return html`${showsCluster(app) ? cluster(app) : html`<h1>${app.heading.title}</h1>${file(app)}`}
    ${
      broken
        ? html`<p class="alarm" role="alert">
            <b>The picture stopped with an error.</b> ${broken} Reload the page to start again.
          </p>`
        : nothing
    }`;
}

function showsCluster(app: App): app is ClusterApp {
  return app.run.state.source === "cluster";
}

function cluster(app: ClusterApp): TemplateResult {
  const { moved, describe } = app.run.state;
  const part = describe?.part ?? 1;
  // The summary describes the present, which would contradict an earlier picture.
  const about = moved ? "This is an earlier moment." : summary(app.cluster);
  const slowed = app.picture === "cluster" ? "Messages are shown in slow motion." : "";
  const sampled = part > 1 ? `While the cluster is busy, 1 in ${part} commands is drawn.` : "";
  return html`<h1>Your cluster</h1>
    <p class="about" .textContent=${`${about} ${sampled || slowed}`}></p>
    <div class="actions live">
      <button class="act" @click=${() => app.cluster.showDetails(false)}>Overview</button>
      <button class="act ${moved ? "paused" : ""}" @click=${() => app.player.toggle()}>
        ${icon(moved ? "play" : "pause")} ${moved ? "Back to now" : "Pause"}
      </button>
      <button class="act" ?disabled=${!app.cluster.hasLastMinute}
        @click=${() => saveLastMinute(app)}>
        Save the last minute
      </button>
    </div>`;
}

function file(app: App): TemplateResult {
  const { trace } = app.run.state;
  const notes = trace.count - countEvents(trace);
  const counted = notes
    ? `The player also counts ${several(notes, "note")} about the trace.`
    : "";
  return html`<p class="about">${extentOf(app)} ${counted}</p>
  ${otherVersion(app)} ${comparison(app)}`;
}

function otherVersion(app: App): TemplateResult | typeof nothing {
  const foreign = app.run.state.describe?.foreign;
  if (!foreign) return nothing;
  const { program, abandoned } = foreign;
  return html`<p class="about foreign">
    <b>Recorded by another version of Synod (${program || "an older one"}).</b>
    This version may decide differently even if the node worked correctly, so the picture may not
    show what the node did.
    ${abandoned ? `It cannot follow the recording at input ${abandoned}.` : nothing}
  </p>`;
}

function comparison(app: App): TemplateResult | typeof nothing {
  const { replayed, foreign } = app.run.state.describe ?? {};
  if (!replayed) return nothing;
  const { decisions, different, first, thinned } = replayed;
  const all = several(decisions, "decision");
  const result = different
    ? `${different} different from the recording`
    : "all matching the recording";
  const summary = html`<b>Replayed in this tab: ${all}, ${result}.</b>
    ${different ? `The first difference is at input ${first}.` : nothing}`;
  if (different > (foreign?.different ?? 0))
    return html`<p class="alarm replayed" role="alert">
      ${summary} Either the node ran another version, its hardware is faulty, or the file is
      damaged.
    </p>`;
  return html`<p class="about replayed">
    ${summary}
    ${thinned ? "Only the first commands of each batch and each busy second are drawn." : nothing}
  </p>`;
}
