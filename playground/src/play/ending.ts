// The card under the cluster when a guarantee has failed, or when a replay has shown that it holds.

import { html, nothing, type TemplateResult } from "lit-html";
import { visitorOf } from "./actions";
import type { Controller } from "./controller";
import { clock } from "./controls";
import type { Conflict } from "./live-run";
import { type Safeguard, safeguards, without } from "./safeguards";

export function ending(play: Controller): TemplateResult | undefined {
  if (play.conflict) return failed(play, play.conflict);
  return play.replayed && !play.run.rewound ? held(play, play.replayed) : undefined;
}

function failed(play: Controller, { title, facts }: Conflict): TemplateResult {
  const { missing } = play;
  const replay = html`<button class="button filled" @click=${() => play.replayWith(missing!)}>
    Replay with the safeguard restored
  </button>`;
  return html`<div class="ending failed" role="alert" tabindex="-1">
    <p class="says" .textContent=${`You broke it. ${title}`}></p>
    <div class="facts">
      ${facts.map(
        ({ at, headline, text }) => html`<p>
          <small>At ${clock(at)}</small> <b translate="no">${headline}</b> <span>${text}</span>
        </p>`,
      )}
    </div>
    <div class="offers">${missing ? replay : nothing} ${gameButton(play)}</div>
  </div>`;
}

function held(play: Controller, safeguard: Safeguard): TemplateResult {
  const next = safeguards[(safeguards.indexOf(safeguard) + 1) % safeguards.length]!;
  const { status = "client", waiting } = visitorOf(play.run.frame!) ?? {};
  const answer = waiting ? "Your request is still waiting." : `Your last result: ${status}.`;
  return html`<div class="ending" role="alert" tabindex="-1">
    <p class="says">With the safeguard, the same actions break nothing.</p>
    <p class="because">${safeguard.lesson} <b>${status === "client" ? nothing : answer}</b></p>
    <div class="offers">
      <button class="button filled" @click=${() => play.newCluster(without(next))}>
        Next: ${next.name}
      </button>
      ${gameButton(play)}
    </div>
  </div>`;
}

function gameButton(play: Controller): TemplateResult {
  return html`<button class="button" @click=${() => play.openGame()}>Play the game</button>`;
}
