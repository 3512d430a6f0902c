// The panel beside the live cluster's history: the traced nodes, and the latest events.

import { html, type TemplateResult } from "lit-html";
import { time } from "../model/narration";
import type { ClusterApp } from "./cluster";
import type { Member } from "./member";
import { roster } from "./roster";

const LISTED_EVENTS = 200;

export function clusterPanel(app: ClusterApp): TemplateResult {
  return html`${nodes(app)} ${events(app)}`;
}

function nodes(app: ClusterApp): TemplateResult {
  const { members } = app.cluster;
  const columns = ["node", "role", "ballot", "chosen", "applied"];
  return html`<section>
    <h2>Traced nodes</h2>
    <div class="scroll" tabindex="0" role="region" aria-label="Nodes">
      <table class="cluster">
        <thead>
          <tr>${columns.map((name) => html`<th scope="col">${name}</th>`)}</tr>
        </thead>
        <tbody>${members.map((member) => row(app, member))}</tbody>
      </table>
    </div>
  </section>`;
}

function row(app: ClusterApp, member: Member): TemplateResult {
  const { latest, stale, disconnected } = app.cluster.reports;
  const { name } = member;
  // The last status of a frozen node still claims its old role.
  const reported =
    latest?.health && roster(latest, disconnected).find((node) => node.name === name)?.role;
  const silent = stale || member.down || reported === "stopped" || reported === "paused";
  const status = silent ? { role: "unreachable" } : member.status;
  const cell = (value: unknown) => html`<td .textContent=${String(value ?? "") || "–"}></td>`;
  return html`<tr class=${silent ? "quiet" : ""}>
    <th scope="row">${name}</th>
    ${[status?.role, status?.ballot, status?.chosen, status?.applied].map(cell)}
  </tr>`;
}

function events(app: ClusterApp): TemplateResult {
  const { cluster, store } = app;
  const choose = (event: Event): void => {
    cluster.eventsOf = (event.target as HTMLSelectElement).value;
    store.changed();
  };
  const toggleHeartbeats = (): void => {
    cluster.showsHeartbeats = !cluster.showsHeartbeats;
    void cluster.feed.core.showHeartbeats(cluster.showsHeartbeats);
    store.changed();
  };
  return html`<section>
    <details class="latest" open>
      <summary><h2>Latest events</h2></summary>
      <div class="actions">
        <label class="picker">
          <select aria-label="Node" @change=${choose}>
            <option value="">All nodes</option>
            ${cluster.members.map(
              ({ name }) =>
                html`<option value=${name} ?selected=${name === cluster.eventsOf}>
                  Node ${name}
                </option>`,
            )}
          </select>
        </label>
        <label class="check">
          <input type="checkbox" .checked=${cluster.showsHeartbeats} @change=${toggleHeartbeats} />
          Show heartbeats
        </label>
      </div>
      ${eventList(app)}
    </details>
  </section>`;
}

function eventList(app: ClusterApp): TemplateResult {
  const { run, members, eventsOf } = app.cluster;
  const { trace } = run.state;
  const { narrator } = run;
  const node = members.findIndex((m) => m.name === eventsOf);
  const listed = [];
  for (let i = trace.count - 1; i >= 0 && listed.length < LISTED_EVENTS; i--)
    if (node < 0 || trace.node(i) === node) listed.push(i);
  if (!listed.length || !narrator)
    return html`<p class="quiet">No events have arrived since you opened this page.</p>`;
  return html`<ol class="log">
    ${listed.map(
      (i) =>
        html`<li>
          <button class="jump" @click=${() => app.go(i + 1)}>${time(trace.at(i))}</button>
          ${narrator.sentence(i)}
        </li>`,
    )}
  </ol>`;
}
