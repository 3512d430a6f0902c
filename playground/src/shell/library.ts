// The library: all scenarios by their document, or those that match a search.

import { html, nothing, type TemplateResult } from "lit-html";
import { newButton } from "../editor/templates";
import { openLevel } from "../learn/game";
import { find } from "../learn/library-search";
import { pathList } from "../learn/paths";
import type { Entry } from "../state/store";
import { overlaid } from "../ui/drawer";
import { icon } from "../ui/icons";
import { screenLinks } from "../ui/navigation";
import type { LoadedApp } from "./deferred";

/** Who gave the lecture that a folder of the library is from. */
const documents: Record<string, string> = {
  meling: "Meling",
  karp: "Karp",
  lin: "Lin",
  marshall: "Marshall",
  eth: "ETH",
  cross: "All five lectures",
  pitfalls: "What others got wrong",
};

export function library(app: LoadedApp): TemplateResult {
  const { open } = app.run.state;
  const { library: all, sought } = app.store.state;
  const answers = sought.trim() ? find(all, sought) : undefined;
  return html`<div @click=${() => app.openDrawer(false)}>
      ${screenLinks(app.lessons.here ? "learn" : "workbench")}
    </div>
    <div class="find">
      <input
        type="search"
        placeholder="Find a scenario"
        aria-label="Find a scenario"
        .value=${sought}
        @input=${(e: Event) => app.store.set({ sought: (e.target as HTMLInputElement).value })}
        @keydown=${(e: KeyboardEvent) => e.key === "Enter" && !e.isComposing && openBest(app)}
      />
      ${newButton(app)}
      <button
        class="ghost square drawer-close"
        aria-label="Close the library"
        @click=${() => app.openDrawer(false)}
      >
        ${icon("close")}
      </button>
    </div>
    ${answers ? nothing : pathList(app)}
    ${
      answers
        ? nothing
        : html`<button class="entry challenge" @click=${() => openGame(app)}>
            <b>Break it</b><span>A game: twelve wrong rules, and Paxos</span>
          </button>`
    }
    <nav aria-label="Scenarios">
      ${all.length ? nothing : html`<p class="quiet">This site has no library of scenarios.</p>`}
      ${answers ? html`<p class="quiet" role="status">${answer(answers)}</p>` : nothing}
      ${
        answers
          ? html`<ul class="found">
              ${answers.found.map((e) => item(app, e, e.id === open))}
            </ul>`
          : groups(all, (e) => e.document).map((shelved) => shelf(app, ...shelved))
      }
    </nav>`;
}

function openBest(app: LoadedApp): void {
  const { library: all, sought } = app.store.state;
  const best = sought.trim() && find(all, sought).found[0];
  if (best) app.openEntry(best);
}

function openGame(app: LoadedApp): void {
  if (overlaid()) app.openDrawer(false);
  openLevel(app);
}

function answer({ found, whole }: ReturnType<typeof find>): string {
  if (!found.length) return "No scenario matches.";
  return whole
    ? `${found.length} found, the best match first.`
    : "No scenario matches every word. The closest:";
}

/** One document: its entries under the headings of its parts. */
function shelf(app: LoadedApp, document: string, entries: Entry[]): TemplateResult {
  const { open } = app.run.state;
  const isOpen = entries.some((e) => e.id === open);
  return html`<details ?open=${isOpen}>
    <summary>
      <h2>${documents[document] ?? document}</h2>
      <small>${entries.length}</small>
    </summary>
    ${groups(entries, (e) => e.place).map(
      ([place, list]) =>
        html`<h3>${place}</h3>
          <ul>
            ${list.map((e) => item(app, e, e.id === open))}
          </ul>`,
    )}
  </details>`;
}

function item(app: LoadedApp, e: Entry, current: boolean): TemplateResult {
  return html`<li>
    <button
      class="entry"
      aria-current=${current ? "page" : nothing}
      @click=${() => app.openEntry(e)}
    >
      <b>${e.id}</b><span>${e.title}</span>
    </button>
  </li>`;
}

/** The entries by a key, in the order in which each key comes first. */
function groups(entries: Entry[], key: (e: Entry) => string): [string, Entry[]][] {
  const byKey = new Map<string, Entry[]>();
  for (const e of entries) {
    const group = byKey.get(key(e));
    if (group) group.push(e);
    else byKey.set(key(e), [e]);
  }
  return [...byKey];
}
