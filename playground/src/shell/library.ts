// The library drawer. It lists all scenarios by topic, the scenarios from one paper or lecture, or
// the results of a search.

import { html, nothing, type TemplateResult } from "lit-html";
import { guard } from "lit-html/directives/guard.js";
import { newButton } from "../editor/templates";
import { EXERCISES, openExercise, solvedTick } from "../learn/exercises";
import { openLevel } from "../learn/game";
import { find, type Item, isLesson, type Results, snippet } from "../learn/library-search";
import { pathList } from "../learn/path-list";
import { isListed } from "../state/catalog";
import { places } from "../state/course";
import type { Entry } from "../state/store";
import { overlaid } from "../ui/drawer";
import { icon } from "../ui/icons";
import type { FullApp } from "./features";
import { myRuns } from "./my-runs";

export function library(app: FullApp): TemplateResult {
  const { searchText, library: all, libraryDocument } = app.store.state;
  const searching = searchText.trim() !== "";
  // The list is long, and does not depend on the playhead.
  const open = [app.run.state.open, app.lessons.here?.page];
  const solved = EXERCISES.map(({ id }) => app.lessons.progress.hasSolved(id));
  const list = guard([all, all[0]?.text, searchText, libraryDocument, ...open, ...solved], () => [
    documentFilter(app),
    scenarios(app, search(app)),
  ]);
  const game = html`<button class="entry challenge" @click=${() => openGame(app)}>
    <b>Break it</b><span>A game: twelve wrong rules, and Paxos</span>
  </button>`;
  const exercises = html`<nav aria-label="Exercises">${topic(app, "Exercises", EXERCISES)}</nav>`;
  return html`<div class="find">
      <input
        type="search"
        placeholder="Search the library"
        aria-label="Search the library"
        .value=${searchText}
        @input=${(e: Event) => app.store.set({ searchText: (e.target as HTMLInputElement).value })}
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
    ${searching ? nothing : myRuns(app)}
    <nav aria-label="Scenarios">${list}</nav>
    ${searching ? nothing : [exercises, game, pathList(app)]}`;
}

/**
 * Returns the scenarios from the paper or lecture that the user has selected, or all scenarios if
 * none is selected. They are in the order of their documents.
 */
function filtered(app: FullApp): Entry[] {
  const { library: all, libraryDocument } = app.store.state;
  return libraryDocument ? all.filter((e) => e.document === libraryDocument) : all;
}

/** The results for the search field, or undefined if it is empty. */
function search(app: FullApp): Results | undefined {
  const { searchText, libraryDocument, paths } = app.store.state;
  // The lessons and the exercises belong to no paper or lecture.
  const others = libraryDocument ? [] : [...places(paths), ...EXERCISES];
  return searchText.trim() ? find([...filtered(app), ...others], searchText) : undefined;
}

function openBest(app: FullApp): void {
  const best = search(app)?.found[0];
  if (best) openItem(app, best);
}

function openItem(app: FullApp, found: Item): void {
  if (!isLesson(found) && !EXERCISES.includes(found)) return app.openEntry(found);
  if (overlaid()) app.openDrawer(false);
  if (isLesson(found)) app.lessons.open(found);
  else openExercise(app, found);
}

function openGame(app: FullApp): void {
  if (overlaid()) app.openDrawer(false);
  openLevel(app);
}

function documentFilter(app: FullApp): TemplateResult | typeof nothing {
  const { library: all, libraryDocument } = app.store.state;
  if (!all.length) return nothing;
  const choices = new Map([["", "All sources, by topic"]]);
  for (const e of all) choices.set(e.document, e.source);
  const choose = (e: Event) =>
    app.store.set({ libraryDocument: (e.target as HTMLSelectElement).value });
  return html`<label class="source">
    <span>Scenarios from</span>
    <select aria-label="Scenarios from" title=${choices.get(libraryDocument)!} @change=${choose}>
      ${[...choices].map(
        ([name, label]) =>
          html`<option value=${name} ?selected=${name === libraryDocument}>${label}</option>`,
      )}
    </select>
  </label>`;
}

function scenarios(app: FullApp, results: Results | undefined): unknown {
  const entries = filtered(app);
  const { libraryDocument } = app.store.state;
  if (!isListed) return html`<p class="quiet">Loading…</p>`;
  if (!entries.length) return html`<p class="quiet">This site has no library of scenarios.</p>`;
  if (results)
    return html`<p class="quiet" role="status">${status(results, libraryDocument)}</p>
      <ul class="found">
        ${results.found.map((e) => item(app, e))}
      </ul>`;
  // A lecturer follows a paper or lecture from start to end, so list its scenarios in the
  // document's own order and sections.
  if (libraryDocument) return groups(entries, (e) => e.place).map((g) => section(app, ...g));
  const ranked = [...entries].sort((a, b) => a.rank - b.rank);
  return groups(ranked, (e) => e.topic).map((g) => topic(app, ...g));
}

function status({ found, matchesAll }: Results, document: string): string {
  const where = document ? " in this source" : "";
  if (!found.length) return `Nothing${where} matches.`;
  return matchesAll
    ? `${found.length} found${where}, best match first.`
    : `Nothing${where} matches every word. These come closest:`;
}

/** A topic, which is expanded while it contains the open scenario. */
function topic(app: FullApp, title: string, entries: Entry[]): TemplateResult {
  return html`<details ?open=${entries.some((e) => e.id === app.run.state.open)}>
    <summary>
      <h2>${title}</h2>
      <small>${entries.length}</small>
    </summary>
    <ul>
      ${entries.map((e) => item(app, e))}
    </ul>
  </details>`;
}

function section(app: FullApp, heading: string, entries: Entry[]): TemplateResult {
  return html`<h2>${heading}</h2>
    <ul>
      ${entries.map((e) => item(app, e))}
    </ul>`;
}

function item(app: FullApp, e: Item): TemplateResult {
  const [label, title, current] = isLesson(e)
    ? ["Lesson", e.page.title, e.page === app.lessons.here?.page]
    : [EXERCISES.includes(e) ? `Ex. ${e.rank + 1}` : e.id, e.title, e.id === app.run.state.open];
  const reason = isLesson(e) ? snippet(e, app.store.state.searchText) : "";
  const tick = isLesson(e) ? nothing : solvedTick(app, e);
  return html`<li>
    <button
      class="entry"
      aria-current=${current ? "page" : nothing}
      @click=${() => openItem(app, e)}
    >
      <b>${label}</b><span>${title}${tick}</span>${reason ? html`<small>${reason}</small>` : nothing}
    </button>
  </li>`;
}

/** Groups the entries by a key. The groups are in order of first appearance. */
function groups(entries: Entry[], key: (e: Entry) => string): [string, Entry[]][] {
  const byKey = new Map<string, Entry[]>();
  for (const e of entries) {
    const group = byKey.get(key(e));
    if (group) group.push(e);
    else byKey.set(key(e), [e]);
  }
  return [...byKey];
}
