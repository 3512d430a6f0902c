// The form that reads and writes a key of the live cluster, so that there is something to see.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Store } from "../state/store";
import { KV } from "./kv-client";

/** How much of a value is shown. */
const SHOWN = 500;
/** What etcd says to a request that names nobody. */
const NO_USER = "user name is empty";
/** etcd's errors that a user and a password may mend. */
const WANTS_USER = new RegExp(`${NO_USER}|auth token|auth store|permission denied`);

export class KeyForm {
  private kv: KV;
  private said = "";
  private asksWho = false;

  constructor(
    address: URL,
    private store: Store,
  ) {
    this.kv = new KV(address);
  }

  view(): TemplateResult {
    const who = html`<div class="command">${field("user")}${field("password")}</div>`;
    return html`<section>
      <h2>Keys<small>of this very cluster</small></h2>
      <form class="keyform" @submit=${(e: SubmitEvent) => void this.submit(e)}>
        <div class="command">${field("key")}${field("value")}</div>
        ${this.asksWho ? who : nothing}
        <div class="actions">
          <button class="act" value="get">Get</button>
          <button class="act" value="put">Put</button>
          <button class="act" value="delete">Delete</button>
        </div>
        <output>${this.said}</output>
      </form>
    </section>`;
  }

  private async submit(e: SubmitEvent): Promise<void> {
    e.preventDefault();
    const form = new FormData(e.currentTarget as HTMLFormElement);
    const typed = (name: string): string => String(form.get(name) ?? "");
    const deed = (e.submitter as HTMLButtonElement).value;
    this.say("Waiting for the cluster…");
    try {
      if (typed("user")) await this.kv.authenticate(typed("user"), typed("password"));
      this.asksWho = false;
      this.say(await this.ask(deed, typed("key"), typed("value")));
    } catch (error) {
      const why = (error as Error).message;
      this.asksWho ||= WANTS_USER.test(why);
      this.say(why.endsWith(NO_USER) ? "This cluster asks for a user and a password." : why);
    }
  }

  private async ask(deed: string, key: string, value: string): Promise<string> {
    const none = `There is no key “${key}”.`;
    if (deed === "put") return `“${key}” is written: revision ${await this.kv.put(key, value)}.`;
    if (deed === "delete") return (await this.kv.delete(key)) ? `“${key}” is deleted.` : none;
    const pair = await this.kv.get(key);
    if (!pair) return none;
    const shown = pair.value.length > SHOWN ? `${pair.value.slice(0, SHOWN)}…` : pair.value;
    return `“${key}” is “${shown}” since revision ${pair.revision}.`;
  }

  private say(text: string): void {
    this.said = text;
    this.store.changed();
  }
}

function field(name: string): TemplateResult {
  return html`<input
    name=${name}
    aria-label=${name}
    placeholder=${name}
    type=${name === "password" ? name : "text"}
    ?required=${name === "key"}
    autocomplete="off"
    autocapitalize="off"
    spellcheck="false"
    @keydown=${name === "value" ? putOnEnter : nothing}
  />`;
}

/** Enter behind a value writes it. In the other fields it presses the first button, which reads. */
function putOnEnter(e: KeyboardEvent): void {
  if (e.key !== "Enter" || e.isComposing) return;
  e.preventDefault();
  (e.target as HTMLInputElement).form?.querySelector<HTMLElement>("[value=put]")?.click();
}
