// Lists the keys of the live cluster by prefix, one page at a time.

import { html, nothing, type TemplateResult } from "lit-html";
import type { KV, Page } from "./kv-client";
import { formatCount, formatStored } from "./text";

const PAGE_KEYS = 10;
const MAX_KEY_BYTES = 200;

interface ListEvents {
  onOpen(key: Uint8Array): void;
  /** Returns the sentence to show for an error. */
  onError(error: Error): string;
  onChange(): void;
}

export class KeyList {
  private prefix = "";
  /** The last key of each page before the one that is shown. */
  private passed: Uint8Array[] = [];
  private page: Page = { keys: [], count: 0 };
  private summary = "Waiting for the cluster…";
  /** Counts the requests, so that a late answer cannot replace a newer one. */
  private requests = 0;

  constructor(
    private kv: KV,
    private events: ListEvents,
  ) {}

  async load(passed = this.passed): Promise<void> {
    const request = ++this.requests;
    const page = await this.kv.list(this.prefix, passed.at(-1), PAGE_KEYS).catch((e: Error) => e);
    if (request !== this.requests) return;
    if (page instanceof Error) {
      [this.page, this.passed] = [{ keys: [], count: 0 }, []];
      this.summary = this.events.onError(page);
      return this.events.onChange();
    }
    if (!page.keys.length && passed.length) return this.load(passed.slice(0, -1));
    const [first, last, all] = [1, page.keys.length, page.count].map((n) =>
      formatCount(passed.length * PAGE_KEYS + n),
    );
    [this.page, this.passed] = [page, passed];
    this.summary = page.count ? `${first}–${last} of ${all}` : "No keys were found.";
    this.events.onChange();
  }

  view(): TemplateResult {
    const { page, passed } = this;
    const search = (e: SubmitEvent): void => {
      e.preventDefault();
      this.prefix = String(new FormData(e.currentTarget as HTMLFormElement).get("prefix"));
      void this.load([]);
    };
    const hasMore = page.count > page.keys.length;
    const pager = html`<button class="act" ?disabled=${!passed.length}
        @click=${() => this.load(passed.slice(0, -1))}>Previous</button>
      <button class="act" ?disabled=${!hasMore}
        @click=${() => this.load([...passed, page.keys.at(-1)!])}>Next</button>`;
    return html`<div class="keylist">
      <form class="command" @submit=${search}>
        <input name="prefix" aria-label="prefix" placeholder="prefix" value=${this.prefix}
          autocomplete="off" autocapitalize="off" spellcheck="false" />
        <button class="act">List</button>
      </form>
      <ul translate="no">
        ${page.keys.map(
          (key) => html`<li><button .textContent=${formatStored(key, MAX_KEY_BYTES)}
            @click=${() => this.events.onOpen(key)}></button></li>`,
        )}
      </ul>
      <div class="key-pages">
        <p role="status" .textContent=${this.summary}></p>
        ${hasMore || passed.length ? pager : nothing}
      </div>
    </div>`;
  }
}
