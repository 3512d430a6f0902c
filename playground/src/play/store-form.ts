// The form with which the visitor writes and reads a key.

import { html, type TemplateResult } from "lit-html";
import type { Frame } from "../engine/frame";
import { request, visitorOf } from "./actions";
import type { Controller } from "./controller";

/** Keys and values become words of the scenario, and must fit on a message. */
const WORD = "[A-Za-z0-9]{1,8}";

/** Sends the form's key, and for a put its value, to the leader or to the given server. */
export function send(play: Controller, verb: "put" | "get", server?: number): void {
  const inputs = [...document.querySelectorAll<HTMLInputElement>("#store input")];
  const used = verb === "put" ? inputs : inputs.slice(0, 1);
  if (!used.every((input) => input.reportValidity())) return;
  const command = `${verb}(${used.map((input) => input.value).join(",")})`;
  void play.act((now) => request(now, command, server));
}

export function storeForm(play: Controller, frame: Frame): TemplateResult {
  const write = (event: SubmitEvent) => {
    event.preventDefault();
    send(play, "put");
  };
  const input = (name: string, label: string, value: string) =>
    html`<input name=${name} aria-label=${label} placeholder=${label} value=${value} required
      pattern=${WORD} maxlength="8" title="Up to 8 letters and digits"
      autocomplete="off" autocapitalize="off" spellcheck="false" />`;
  const status = visitorOf(frame)?.status ?? "";
  return html`<section>
    <h2>Use the store <output .textContent=${status === "client" ? "" : status}></output></h2>
    <form id="store" @submit=${write}>
      ${input("key", "Key", "a")}<span aria-hidden="true">=</span>${input("value", "Value", "42")}
      <button class="button filled">Write</button>
      <button class="button" type="button" @click=${() => send(play, "get")}>Read</button>
    </form>
  </section>`;
}
