// The buttons with which a visitor builds a log: a server leads, a client sends, or time passes.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Describe } from "../engine/abi";
import { Kind } from "../engine/core.gen";
import { nextCommand, takesAnyCommand } from "../model/commands";
import { EventIndex } from "../model/event-index";
import { condition } from "../model/navigation";
import { oncePerDoubleClick } from "../ui/double-click";
import { isExercise } from "./exercise";
import { addBroadcast, addStep } from "./moves";

/** This is long enough for a few heartbeats, and for the leader to repeat a lost message. */
const RUN_STEP = "run 100ms";

const elections = new EventIndex((t, i) => (t.kind(i) === Kind.Lead ? "all" : undefined));

/** Returns the nodes to which a client can send a command. */
export function serversOf({ nodes }: Describe): number[] {
  return [...nodes.keys()].filter((n) => nodes[n]!.leads);
}

/** Returns the server that won the last election, unless it has stopped since. */
export function latestLeader({ run }: App): number | undefined {
  const { trace, position } = run.state;
  const election = elections.find(trace, "all", position).at(-1);
  if (election === undefined) return undefined;
  const node = trace.node(election);
  return condition(trace, position, node) === "up" ? node : undefined;
}

/** Renders the buttons. If `isNext` is true, the one that continues the story stands out. */
export function logMoves(app: App, isNext: boolean): TemplateResult | typeof nothing {
  const { trace } = app.run.state;
  const describe = app.run.state.describe!;
  if (!describe.hasLog) return nothing;
  const nameOf = (n: number) => describe.nodes[n]!.name;
  const isUp = (n: number) => condition(trace, trace.count, n) === "up";
  const servers = serversOf(describe);
  const leader = latestLeader(app);
  const candidate = leader === undefined ? servers.find(isUp) : undefined;

  // A node that is down keeps its button's place.
  const button = (server: number, step: string, isPossible: boolean, standsOut: boolean) =>
    html`<button class="act ${isNext && standsOut ? "next" : ""}" aria-label=${step}
      aria-disabled=${!isPossible}
      @click=${isPossible ? oncePerDoubleClick(() => addBroadcast(app, step)) : undefined}
      >${nameOf(server)}</button>`;
  const leads = servers.map((n) => button(n, `${nameOf(n)} leads`, isUp(n), n === candidate));

  const command = nextCommand(trace, describe);
  const clients = [...describe.nodes.keys()].filter(
    (n) => describe.nodes[n]!.roles.includes("client") && takesAnyCommand(describe),
  );
  const sends = clients.map((client, row) => {
    const start = `${nameOf(client)} sends ${command} to`;
    const buttons = servers.map((n) =>
      button(n, `${start} ${nameOf(n)}`, isUp(client), row === 0 && n === leader),
    );
    return html`<span>${nameOf(client)} sends <b>${command}</b> to</span><div>${buttons}</div>`;
  });

  // No timer fires in an exercise.
  const run = html`<p class="lets-run">Or
    <button class="jump" @click=${oncePerDoubleClick(() => addStep(app, RUN_STEP))}
      title="Every message arrives, and the servers send heartbeats and repeat lost messages"
      >let it run for 100 ms</button> by itself.</p>`;
  return html`<div class="log-moves">
    <span>Make a server lead</span><div>${leads}</div>
    ${sends} ${isExercise(app) ? nothing : run}
  </div>`;
}
