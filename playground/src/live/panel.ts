// The panel beside the live cluster: the key form, the nodes, and the latest events.

import { html, nothing, type TemplateResult } from "lit-html";
import { time } from "../model/narration";
import type { Cluster, ClusterApp } from "./cluster";
import type { Member } from "./member";

const LISTED_EVENTS = 200;

export function clusterPanel(app: ClusterApp): TemplateResult {
  const { cluster } = app;
  const keys = cluster.keys?.view(cluster.controlled) ?? nothing;
  return html`${keys} ${nodes(app)} ${terminal(cluster)} ${events(app)}`;
}

/** Stops or restarts a node's process, and reports a failure. */
export function toggleProcess(app: ClusterApp, member: Member): void {
  const failure = `Could not ${member.action?.toLowerCase()} node ${member.name}`;
  member
    .toggle()
    .catch((error: Error) => app.session.toast(`${failure}: ${error.message}`, 10_000));
}

function nodes(app: ClusterApp): TemplateResult {
  const { members, controlled } = app.cluster;
  const columns = controlled
    ? ["node", "role", "process"]
    : ["node", "role", "ballot", "chosen", "applied"];
  return html`<section>
    <h2>Nodes</h2>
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
  const { controlled } = app.cluster;
  const { name, down, action, listing } = member;
  const status = down ? undefined : member.status;
  const cell = (value: unknown) => html`<td .textContent=${String(value ?? "") || "–"}></td>`;
  const absent = controlled ? (listing.pid ? "starting" : "stopped") : "unreachable";
  const button = html`<button class="act" aria-label="${action} node ${name}"
    .textContent=${action} @click=${() => toggleProcess(app, member)}></button>`;
  return html`<tr class=${down ? "quiet" : ""}>
    <th scope="row">${name}</th>
    ${cell(down ? absent : status?.role)}
    ${
      controlled
        ? html`<td class="process">
            <span .textContent=${listing.pid ?? "–"}></span>${action ? button : nothing}
          </td>`
        : [status?.ballot, status?.chosen, status?.applied].map(cell)
    }
  </tr>`;
}

function terminal({ members }: Cluster): TemplateResult | typeof nothing {
  const client = members.find((m) => m.listing.pid)?.listing.client;
  if (!client) return nothing;
  return html`<section>
    <h2>From a terminal</h2>
    <p class="quiet">Any etcd client works, and its writes appear here too.</p>
    <code class="shell" .textContent=${`synod put colour red --endpoint ${client}`}></code>
  </section>`;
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
    <details class="latest" ?open=${!cluster.controlled}>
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
