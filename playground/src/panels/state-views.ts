// Shows the state of all nodes in one of three views: the state table, the ballots or the log.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Kind, NO_NUMBER } from "../engine/core.gen";
import type { Trace } from "../model/trace";
import type { StateView } from "../state/store";
import { ballotBoard, slotAt } from "./ballots";
import { logBoard } from "./logs";
import { isSearchAlone } from "./search-results";
import { tables } from "./state-tables";

/** Whether ballots and a log occur in the first `events` events of a trace. */
interface Contents {
  events: number;
  ballots: boolean;
  log: boolean;
}
const known = new WeakMap<Trace, Contents>();

/**
 * Returns whether a run has ballots and a log. The result is cached, so each event is read once.
 */
function contentsOf(trace: Trace): Contents {
  const so = known.get(trace) ?? { events: 0, ballots: false, log: false };
  known.set(trace, so);
  for (; so.events < trace.count && !(so.ballots && so.log); so.events++) {
    const kind = trace.kind(so.events);
    if (kind === Kind.Promise && trace.ballot(so.events) !== NO_NUMBER) so.ballots = true;
    if (kind === Kind.Accept && slotAt(trace, so.events)) so.log = true;
  }
  return so;
}

export function stateViews(app: App): TemplateResult | typeof nothing {
  const { trace, describe } = app.run.state;
  if (!describe || isSearchAlone(app)) return nothing;
  const { ballots, log } = contentsOf(trace);
  const views: [StateView, string][] = [["table", "State"]];
  if (ballots) views.push(["ballots", "Ballots"]);
  if (log) views.push(["log", "Log"]);
  const wanted = app.store.state.stateView;
  const chosen = views.some(([v]) => v === wanted) ? wanted : "table";
  const content = { table: tables, ballots: ballotBoard, log: logBoard }[chosen](app);
  if (views.length === 1) return html`${content}`;
  return html`<div class="views" role="group" aria-label="View of the state">
      ${views.map(
        ([view, name]) =>
          html`<button
            aria-pressed=${view === chosen}
            @click=${() => app.store.set({ stateView: view })}
          >
            ${name}
          </button>`,
      )}
    </div>
    ${content}`;
}
