// Lays out the actions of a shared run. The core's narrator puts them into words.

import { html, nothing, type TemplateResult } from "lit-html";
import type { AccountLine } from "../engine/abi";
import type { Controller } from "./controller";

export const INTRODUCTION = "What the sender did:";

export function sharedAccount(play: Controller): TemplateResult | typeof nothing {
  if (!play.sharedActions.length) return nothing;
  return html`<p class="story">
    <span class="quiet">${INTRODUCTION}</span>
    ${play.sharedActions.map((line) => sentence(play, line))}
  </p>`;
}

/** A real button could not wrap within the paragraph. */
function sentence(play: Controller, { at, text }: AccountLine): TemplateResult {
  const onKey = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    play.rewind(at);
  };
  return html`<span role="button" tabindex="0" title="Go to this moment"
    class=${at > play.run.at ? "quiet" : nothing} .textContent=${text}
    @click=${() => play.rewind(at)} @keydown=${onKey}></span> `;
}
