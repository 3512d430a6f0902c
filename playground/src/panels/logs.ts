// The table of the open run's logs, at the playhead.

import { html, noChange, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import { columnsOf } from "../cluster/columns";
import { logKey, logTable } from "../cluster/log-table";
import type { FrameNode, Snapshot } from "../engine/frame";
import { Snapshots } from "../engine/snapshots";
import { withColouredLog } from "../model/run-cluster";
import type { Trace } from "../model/trace";

/** A short log is shown with empty slots after it, up to this many columns. */
const MIN_COLUMNS = 3;

const snapshotsOf = new WeakMap<Trace, Snapshots>();

export function logBoard(app: App): TemplateResult {
  const { trace, position, pending, layout } = app.run.state;
  const snapshots = snapshotsOf.get(trace) ?? new Snapshots(app.core, () => app.store.changed());
  snapshotsOf.set(trace, snapshots);
  // While another run is pending, the core may no longer have the one on screen.
  if (!pending) snapshots.want(position, trace.count);
  const { latest, busy } = snapshots;
  // The previous run stays in the table until the first answer, to avoid a flash.
  return html`<div class="logs" aria-busy=${busy}>
    ${latest && layout ? table(app, latest) : noChange}
  </div>`;
}

function table(app: App, snapshot: Snapshot): TemplateResult {
  const { layout, hidden } = app.run.state;
  // Any other node may keep no log, or a trace may not show it, so an empty row would mislead.
  const hasKnownLog = (node: FrameNode) => node.summary || node.log.length > 0;
  const servers = snapshot.nodes
    .filter((node, n) => hasKnownLog(node) && !hidden.includes(n))
    .map((node) => withColouredLog(node, layout!));
  const columns = columnsOf(servers.map(({ log }) => log));
  const newest = columns.at(-1)?.last ?? 0;
  for (let slot = newest + 1; columns.length < MIN_COLUMNS; slot++)
    columns.push({ first: slot, last: slot });
  const playhead = { position: snapshot.events, go: (position: number) => app.go(position) };
  return html`<div class="scroll" tabindex="0" role="region" aria-label="Logs">
      ${logTable(servers, columns, playhead)}
      ${keyed(newest, html`<span ${ref(revealNewestSlot)}></span>`)}
    </div>
    ${logKey(servers)}`;
}

function revealNewestSlot(marker: Element | undefined): void {
  queueMicrotask(() => {
    const region = marker?.parentElement;
    if (region) region.scrollLeft = region.scrollWidth;
  });
}
