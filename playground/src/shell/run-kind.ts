// New run's choice between one value and a log.

import { html, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { EMPTY_RUN } from "../state/url-state";
import { enqueue, switchRun } from "./moves";

/** The numbers of servers that a new log can have. */
const SIZES = [3, 5];

/** A log on the production core. Nothing happens in it until the visitor acts. */
function emptyLog(servers: number): string {
  return `protocol multi-paxos
servers ${Array.from({ length: servers }, (_, i) => `S${i + 1}`).join(" ")}
clients C1
schedule by-hand
`;
}

/** Renders the choice. Another choice begins again, and Undo returns to the run that it replaced. */
export function runKind(app: App): TemplateResult {
  const { hasLog = false, nodes = [] } = app.run.state.describe ?? {};
  const servers = nodes.filter(({ roles }) => roles.includes("server")).length;
  const option = (name: string, isChosen: boolean, text: string) => {
    const begin = () => enqueue(app, () => switchRun(app, text));
    return html`<button aria-pressed=${isChosen} @click=${isChosen ? undefined : begin}>${name}</button>`;
  };
  const sizes = html`<div class="views" role="group" aria-label="Size of the cluster">
    ${SIZES.map((size) => option(`${size} servers`, size === servers, emptyLog(size)))}
  </div>`;
  return html`<div class="run-kind">
    <div class="views" role="group" aria-label="What the servers agree on">
      ${option("One value", !hasLog, EMPTY_RUN)} ${option("A log", hasLog, emptyLog(SIZES[0]!))}
    </div>
    ${hasLog ? sizes : undefined}
  </div>`;
}
