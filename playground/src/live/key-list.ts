// Lists the keys of the live cluster by prefix, one page at a time.

import { html, nothing, type TemplateResult } from "lit-html";
import { type KeyRange, type KV, type Page, rangeOfPrefix } from "./kv-client";
import { formatCount, formatStored } from "./text";

const PAGE_KEYS = 10;
const MAX_KEY_BYTES = 200;
/** Counting the keys of a large store is slow, so following it may take only this share of the time. */
const FOLLOWING_SHARE = 0.1;

interface ListEvents {
  onOpen(key: Uint8Array): void;
  /** Returns the sentence to show for an error. */
  onError(error: Error): string;
  onChange(): void;
  /** Returns a prefix whose keys are left out of the list of all keys, or "". */
  hiddenPrefix(): string;
}

export class KeyList {
  private prefix = "";
  /** The last key of each page before the one that is shown. */
  private passed: Uint8Array[] = [];
  private page: Page = { keys: [], count: 0 };
  private summary = "Waiting for the cluster…";
  /** Counts the requests, so that a late answer cannot replace a newer one. */
  private requests = 0;
  /** The slot that the cluster had applied when `follow` last loaded the list. */
  private followedSlot: number | undefined;
  /** The time before which `follow` does not load it again, by `performance.now()`. */
  private restsUntil = 0;

  constructor(
    private kv: KV,
    private events: ListEvents,
  ) {}

  /** Loads the list again if the cluster has applied more commands, which may be another client's. */
  follow(slot: number): void {
    if (slot === this.followedSlot || performance.now() < this.restsUntil) return;
    this.followedSlot = slot;
    void this.load();
  }

  async load(passed = this.passed): Promise<void> {
    const request = ++this.requests;
    const began = performance.now();
    this.restsUntil = Infinity;
    const page = await this.fetchPage(passed.at(-1)).catch((e: Error) => e);
    if (request !== this.requests) return;
    const took = page instanceof Error ? 0 : performance.now() - began;
    this.restsUntil = began + took / FOLLOWING_SHARE;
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

  private get hiddenPrefix(): string {
    return this.prefix ? "" : this.events.hiddenPrefix();
  }

  /** Fetches the keys that follow `after`, or the first ones. */
  private async fetchPage(after: Uint8Array | undefined): Promise<Page> {
    const all = rangeOfPrefix(this.prefix);
    const first = after ? new Uint8Array([...after, 0]) : all.first;
    const hidden = rangeOfPrefix(this.hiddenPrefix);
    const ranges: KeyRange[] =
      this.hiddenPrefix && precedes(first, hidden.end)
        ? [
            { first, end: hidden.first },
            { first: hidden.end, end: all.end },
          ]
        : [{ first, end: all.end }];
    const parts = await Promise.all(ranges.map((range) => this.kv.list(range, PAGE_KEYS)));
    return {
      keys: parts.flatMap(({ keys }) => keys).slice(0, PAGE_KEYS),
      count: parts.reduce((sum, { count }) => sum + count, 0),
    };
  }

  view(): TemplateResult {
    const hint = html`<p class="remark">To see the keys that the steps have written, list the prefix
      <code .textContent=${this.hiddenPrefix}></code>.</p>`;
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
      ${this.hiddenPrefix ? hint : nothing}
    </div>`;
  }
}

/** Compares two keys as the store does. */
function precedes(a: Uint8Array, b: Uint8Array): boolean {
  const i = a.findIndex((byte, at) => byte !== b[at]);
  return i < 0 ? a.length < b.length : a[i]! < (b[i] ?? -1);
}
