// The form that writes, reads and deletes a key of the live cluster.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Store } from "../state/store";
import { KeyList } from "./key-list";
import { KV } from "./kv-client";
import { formatBytes, formatStored } from "./text";

/** How many bytes of a key and of a value are shown. */
const [MAX_KEY_BYTES, MAX_VALUE_BYTES] = [200, 4096];
/** etcd's error for a request without a user. */
const NO_USER = "user name is empty";
/** etcd's errors that logging in may fix. */
const NEEDS_LOGIN = new RegExp(`${NO_USER}|auth token|auth store|permission denied`);
/** Sentences for the errors of etcd that a visitor is likely to meet. */
const EXPLANATIONS: [string, string][] = [
  [NO_USER, "This cluster requires a user and a password."],
  ["permission denied", "Your user has no permission for that. Try another key or prefix."],
  ["no leader", "The node knows no leader. It needs a majority of the nodes to read or write."],
  ["timed out", "No majority answered in time. A write may still take effect."],
  ["leader changed", "The leader has just changed. Try again."],
  ["space exceeded", "The store is full, so it refuses writes."],
];

export class KeyForm {
  readonly list: KeyList;
  private kv: KV;
  private result = "";
  private showsLogin = false;
  /** Counts the requests, so that a late answer cannot replace a newer one. */
  private requests = 0;

  constructor(
    server: () => URL | undefined,
    private store: Store,
  ) {
    this.kv = new KV(server);
    this.list = new KeyList(this.kv, {
      onOpen: (key) => void this.show(() => this.read(key)),
      onError: (error) => this.explain(error),
      onChange: () => store.changed(),
    });
  }

  /** Renders the form. `example` prefills a key and value, which would be risky in production. */
  view(example: boolean): TemplateResult {
    const login = html`<div class="command">${field("user")}${field("password")}
      <button type="button" class="act"
        @click=${(e: Event) => this.submit(e, "login")}>Log in</button>
    </div>`;
    return html`<h2>Keys</h2>
      ${this.list.view()}
      <form class="keyform" @submit=${(e: SubmitEvent) =>
        this.submit(e, (e.submitter as HTMLButtonElement).value)}>
        <div class="command">
          ${field("key", example ? "greeting" : "")}<span aria-hidden="true">=</span>
          ${field("value", example ? "hello" : "")}
        </div>
        ${this.showsLogin ? login : nothing}
        <div class="actions">
          <button class="act" value="read">Read</button>
          <button class="act filled" value="write">Write</button>
          <button class="act" value="delete">Delete</button>
        </div>
        <output tabindex=${this.result ? 0 : nothing} .textContent=${this.result}></output>
      </form>`;
  }

  private submit(e: Event, operation: string): void {
    e.preventDefault();
    const form = new FormData((e.target as Element).closest("form")!);
    const typed = (name: string): string => String(form.get(name) ?? "");
    void this.show(async () => {
      if (typed("user") || operation === "login")
        await this.kv.authenticate(typed("user"), typed("password"));
      this.showsLogin = false;
      const result = await this.perform(operation, typed("key"), typed("value"));
      void this.list.load();
      return result;
    });
  }

  /** Shows the outcome of a request. */
  private async show(send: () => Promise<string>): Promise<void> {
    const request = ++this.requests;
    this.result = "Waiting for the cluster…";
    this.store.changed();
    const result = await send().catch((error: Error) => this.explain(error));
    if (request === this.requests) this.result = result;
    this.store.changed();
  }

  private explain({ message }: Error): string {
    this.showsLogin ||= NEEDS_LOGIN.test(message);
    const known = EXPLANATIONS.find(([error]) => message.includes(error));
    return known?.[1] ?? message.replace(/^etcdserver: (.*)/, "The request failed: $1.");
  }

  private async perform(operation: string, key: string, value: string): Promise<string> {
    if (operation === "login") return "You are logged in.";
    if (operation === "write") {
      const began = performance.now();
      const revision = await this.kv.put(key, value);
      const took = Math.ceil(performance.now() - began);
      return `Wrote “${key}” in ${took} ms (revision ${revision}).`;
    }
    if (operation === "delete")
      return (await this.kv.delete(key)) ? `Deleted “${key}”.` : `There is no key “${key}”.`;
    return await this.read(new TextEncoder().encode(key));
  }

  private async read(key: Uint8Array): Promise<string> {
    const [name, pair] = [formatStored(key, MAX_KEY_BYTES), await this.kv.get(key)];
    if (!pair) return `There is no key “${name}”.`;
    const { value, revision } = pair;
    const verb =
      value.length > MAX_VALUE_BYTES ? `has ${formatBytes(value.length)}, and begins with` : "is";
    return `“${name}” ${verb} “${formatStored(value, MAX_VALUE_BYTES)}” (revision ${revision}).`;
  }
}

function field(name: string, value = ""): TemplateResult {
  return html`<input
    name=${name}
    value=${value}
    aria-label=${name}
    placeholder=${name}
    type=${name === "password" ? name : "text"}
    ?required=${name === "key"}
    autocomplete="off"
    autocapitalize="off"
    spellcheck="false"
    @keydown=${name === "key" ? nothing : pressOnEnter}
  />`;
}

/** Makes Enter press Write or Log in. By default, it presses the first button, Read. */
function pressOnEnter(e: KeyboardEvent): void {
  if (e.key !== "Enter" || e.isComposing) return;
  e.preventDefault();
  const { form, name } = e.target as HTMLInputElement;
  form?.querySelector<HTMLElement>(name === "value" ? "[value=write]" : "[type=button]")?.click();
}
