// The trace of an election opens on the page to read, with the replay that its sender has watched.

import { html, nothing, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import { Replay } from "../live/replay";
import { electionOf } from "../model/election";
import type { Trace } from "../model/trace";
import { openWorkbench, scrollToTop } from "./reading";

const replays = new WeakMap<Trace, Replay>();

/** Returns the replay of the page to read. The Workbench and the stage show the diagram instead. */
export function replayToRead(app: App): Replay | undefined {
  const { source, trace } = app.run.state;
  const { reading, staged } = app.store.state;
  const election = source === "file" && reading && !staged ? electionOf(trace) : undefined;
  if (!election) return undefined;
  if (!replays.has(trace)) replays.set(trace, new Replay(election));
  return replays.get(trace);
}

/** Renders the text beside the replay. */
export function electionPage(app: App, replay: Replay): TemplateResult {
  const { title, measurement } = replay.election;
  // On a phone, the picture comes between these two parts.
  return html`<div class="introduction">
      <p class="trail">A Paxos election among real processes</p>
      ${keyed(replay, html`<h1 ${ref(scrollToTop)}>${title}</h1>`)}
      ${measurement ? html`<p class="about">${measurement}</p>` : nothing}
    </div>
    <div class="afterword">
      ${replay.contents}
      <p class="quiet">The nodes have recorded every message that is shown. Heartbeats, repeated
        messages and all other writes are left out.</p>
      <button class="act" @click=${() => openWorkbench(app)}>Open in the workbench</button>
    </div>`;
}
