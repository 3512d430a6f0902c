// What stands above the picture of events that came from outside: the live cluster, or a file.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { time } from "../model/narration";
import { icon } from "../ui/icons";
import type { Cluster } from "./cluster";

/** The app, with the live cluster that serves the page. */
export interface ClusterApp extends App {
  cluster: Cluster;
}

export function outside(app: ClusterApp): TemplateResult {
  const { source, describe, broken } = app.run.state;
  return html`<h1>${describe?.title || "Live cluster"}</h1>
    ${source === "cluster" ? cluster(app) : file(app)}
    ${
      broken
        ? html`<p class="alarm" role="alert">
            <b>The picture stopped with an error.</b> ${broken} Reload the page to begin anew.
          </p>`
        : nothing
    }`;
}

function cluster(app: ClusterApp): TemplateResult {
  const { moved, trace } = app.run.state;
  const { standing, sampling } = app.cluster;
  return html`<p class="about">
      ${standing} ${sampling ? html`<b class="sampling">${sampling}</b>` : nothing}
    </p>
    <div class="actions live">
      <button class="act" aria-pressed=${!moved} @click=${() => app.player.toggle()}>
        ${icon(moved ? "play" : "pause")} ${moved ? "Follow" : "Pause"}
      </button>
      <button class="act" ?disabled=${!trace.count} @click=${() => app.keep()}>
        Keep the last minute
      </button>
    </div>`;
}

function file(app: ClusterApp): TemplateResult {
  const { trace, describe } = app.run.state;
  const { skipped = 0, nodes = [] } = describe ?? {};
  const span = trace.count ? time(trace.at(trace.count - 1) - trace.at(0)) : "";
  return html`<p class="about">
    ${several(trace.count, "event")} of ${several(nodes.length, "node")} in ${span}.
    ${skipped ? `Left out: ${several(skipped, "line")} that could not be read.` : nothing}
  </p>
  ${otherVersion(app)} ${comparison(app)}`;
}

function otherVersion(app: ClusterApp): TemplateResult | typeof nothing {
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

function comparison(app: ClusterApp): TemplateResult | typeof nothing {
  const { replayed, foreign } = app.run.state.describe ?? {};
  if (!replayed) return nothing;
  const { decisions, different, first, thinned } = replayed;
  const all = several(decisions, "decision");
  const result = different ? `${different} not as recorded` : "each as recorded";
  const summary = html`<b>Replayed in this tab: ${all}, ${result}.</b>
    ${different ? `The first is input ${first}.` : nothing}`;
  if (different > (foreign?.different ?? 0))
    return html`<p class="alarm replayed" role="alert">
      ${summary} The node ran another version, or computed wrongly, or the file is damaged.
    </p>`;
  return html`<p class="about replayed">
    ${summary}
    ${thinned ? "Of batches and busy seconds only the first commands are drawn." : nothing}
  </p>`;
}

function several(n: number, what: string): string {
  return `${n.toLocaleString("en")} ${what}${n === 1 ? "" : "s"}`;
}
