// The "My runs" list at the top of the library.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import { repeat } from "lit-html/directives/repeat.js";
import type { App } from "../app";
import { withWrappedLinesJoined } from "../engine/pasted-text";
import { proseLines } from "../model/prose";
import type { MyRuns } from "../state/my-runs";
import { MAX_RUNS, type SavedRun } from "../state/saved-runs";
import { download } from "../ui/download";
import { overlaid } from "../ui/drawer";
import { icon } from "../ui/icons";

/** The app, with the user's saved runs. */
export interface MyRunsApp extends App {
  myRuns: MyRuns;
}

export function myRuns(app: MyRunsApp): TemplateResult | typeof nothing {
  const { runs, deleted, failure } = app.myRuns;
  if (!runs.length && !deleted.length && !failure) return nothing;
  // A deleted run keeps its place, so that Undo appears where the user has just clicked.
  const rows = [...runs, ...deleted].sort(
    (a, b) => b.changed - a.changed || a.key.localeCompare(b.key),
  );
  return html`<details class="my-runs" open>
    <summary><h2>My runs</h2></summary>
    ${failure ? html`<p class="bad" role="alert">${failure}</p>` : nothing}
    <ul>
      ${repeat(
        rows,
        (run) => run.key,
        (run) => html`<li>${row(app, run)}</li>`,
      )}
    </ul>
    <p class="quiet">This browser keeps up to ${MAX_RUNS} runs.</p>
  </details>`;
}

function row(app: MyRunsApp, run: SavedRun): TemplateResult {
  const { myRuns: mine } = app;
  const name = nameOf(run);
  if (mine.deleted.includes(run))
    return html`<span class="quiet" role="status">Deleted “${name}”.</span>
      <button class="jump" @click=${() => mine.restore(run)}>Undo</button>`;
  if (mine.renaming === run.key) return renameForm(app, run);
  const { text, parsed } = app.run.state;
  const isOpen = run.text === text || run.text === parsed?.canonical;
  const rename = html`<button
    class="ghost square"
    title="Rename"
    aria-label="Rename ${name}"
    @click=${() => startRenaming(app, run.key)}
  >
    ${icon("rename")}
  </button>`;
  return html`<button
      class="open"
      aria-current=${isOpen ? "page" : nothing}
      @click=${() => open(app, run)}
    >
      <span translate="no">${name}</span>
      <small>${run.problem ? "Click to download its data" : when(run.changed)}</small>
    </button>
    ${run.problem ? nothing : rename}
    <button
      class="ghost square"
      title="Delete"
      aria-label="Delete ${name}"
      @click=${() => mine.delete(run.key)}
    >
      ${icon("close")}
    </button>`;
}

function open(app: MyRunsApp, run: SavedRun): void {
  if (run.problem) return download(run.text, "unreadable run");
  if (overlaid()) app.openDrawer(false);
  app.store.set({ editing: false });
  void withWrappedLinesJoined(run.text, (text) => app.session.core.parse(text))
    .catch(() => run.text) // opening the text reports a core that has failed
    .then((text) => app.openText(text));
}

function startRenaming(app: MyRunsApp, key: string): void {
  app.myRuns.renaming = key;
  app.store.changed();
}

function renameForm(app: MyRunsApp, run: SavedRun): TemplateResult {
  const submit = (e: SubmitEvent): void => {
    e.preventDefault();
    const field = (e.currentTarget as HTMLFormElement).elements[0] as HTMLInputElement;
    app.myRuns.rename(run.key, field.value);
  };
  const cancel = (e: KeyboardEvent): void => {
    if (e.key !== "Escape") return;
    e.preventDefault(); // or the same key would close the library
    startRenaming(app, "");
  };
  return html`<form @submit=${submit} @keydown=${cancel}>
    <input aria-label="Name of the run" maxlength="80" value=${nameOf(run)} ${ref(select)} />
    <button class="act">Save</button>
  </form>`;
}

function select(field: Element | undefined): void {
  if (!(field instanceof HTMLInputElement)) return;
  queueMicrotask(() => {
    field.focus();
    field.select();
  });
}

function nameOf({ name, text, problem }: SavedRun): string {
  if (problem === "newer") return "Saved by a newer version";
  if (problem === "damaged") return "Damaged run";
  return name || proseLines(text, "title")[0] || "Untitled run";
}

function when(ms: number): string {
  return new Date(ms).toLocaleString("en", { dateStyle: "medium", timeStyle: "short" });
}
