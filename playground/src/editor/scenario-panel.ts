// The panel that shows the scenario beside the diagram, and highlights the line that caused the
// current event. It is a read-only listing until the user starts editing, which loads the editor.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import type { Chapter } from "../engine/abi";
import type { Failure } from "../model/file-failures";
import { lineAt } from "../model/navigation";
import type { Session } from "../state/session";
import type { Store } from "../state/store";
import { download } from "../ui/download";
import type { EditorView } from "./editor";
import { chooseFile } from "./file-drop";
import { tokens } from "./highlight";
import { messages, problemsOf, textStatus } from "./problems";
import { reference } from "./reference";
import type { Remark } from "./remarks";
import { newButton, type Template } from "./templates";

/** The app, with the scenario editor. */
export interface EditorApp extends App {
  editor: TextEditor;
}

/** `failures` are the reasons for which `synod run` would fail the text, as far as they are known. */
export function scenario(app: EditorApp, failures: Failure[] = []): TemplateResult {
  const { parsed } = app.run.state;
  const { editing } = app.store.state;
  const problems = problemsOf(app.run, failures);
  // The editor comes first, so that a message cannot push the line that is being typed away.
  return html`<div class="textbar">
      <span class="grow">${textStatus(app.run, problems)}</span>
      ${
        editing
          ? nothing
          : html`<button class="act" @click=${() => app.startEditing()}>Edit</button>`
      }
      ${newButton(app)}
      <button
        class="act"
        title="Open a scenario, a trace or a saved page"
        @click=${() => chooseFile(app)}
      >
        Open
      </button>
      <button class="act" @click=${() => void app.session.format()}>Format</button>
      <button
        class="act"
        @click=${() => download(app.session.text, parsed?.title)}
      >
        Download
      </button>
    </div>
    ${
      editing
        ? html`<div class="editor" ${ref((e) => e && app.editor.mount(e as HTMLElement))}></div>
            ${messages(app, problems)} ${reference(app)}`
        : html`${messages(app, problems)} ${readOnlyListing(app, problems)}`
    }`;
}

function readOnlyListing(app: EditorApp, problems: Remark[]): TemplateResult {
  const { text, trace, position } = app.run.state;
  const now = lineAt(trace, position);
  const wrong = new Set(problems.map(({ line }) => line));
  const lines = text.replace(/\n$/, "").split("\n");
  return html`<div
    class="listing"
    translate="no"
    role="textbox"
    aria-readonly="true"
    aria-multiline="true"
    tabindex="0"
    aria-label="Scenario text; press Enter to edit"
    @dblclick=${() => app.startEditing()}
    @keydown=${(e: KeyboardEvent) => e.key === "Enter" && app.startEditing()}
  >
    ${lines.map(
      (line, i) =>
        html`<div class="line ${i + 1 === now ? "now" : ""} ${wrong.has(i + 1) ? "wrong" : ""}">
          <i>${i + 1}</i
          ><code
            >${tokens(line).map(([is, s]) =>
              is === "plain" ? s : html`<span class=${is}>${s}</span>`,
            )}</code
          >
        </div>`,
    )}
  </div>`;
}

/** Manages the editor in the scenario panel. The editor's code is fetched on first use. */
export class TextEditor {
  private view: EditorView | undefined;
  private container: HTMLElement | undefined;
  private loading = false;
  private pendingTemplate: Template | undefined;
  /** The language reference. It is empty until the editor has been opened. */
  chapters: Chapter[] = [];
  /** The index of the reference example that best matches the line at the cursor, or -1. */
  exampleIndex = -1;
  /** The text in the reference's search field. */
  searchText = "";

  constructor(
    private store: Store,
    private session: Session,
  ) {}

  /** Creates an editor in `container`, unless one is already there or loading. */
  mount(container: HTMLElement): void {
    if (this.container === container && (this.view || this.loading)) return;
    this.container = container;
    this.loading = true;
    this.view?.destroy();
    this.view = undefined;
    void this.open(container);
  }

  private async open(container: HTMLElement): Promise<void> {
    const { session } = this;
    try {
      const { edit } = await import("./editor");
      this.loading = false;
      if (!container.isConnected || this.container !== container) return;
      this.view = edit(container, session.text, {
        changed: (text) => session.onTyped(text),
        offered: (typed, rest) => session.core.offers(typed, rest),
        moved: (typed, rest) => void this.onCursorMoved(typed, rest),
      });
      this.view.focus();
      if (!this.chapters.length) this.chapters = await session.core.reference();
      this.store.changed();
    } catch (error) {
      this.loading = false;
      session.toast(`The editor did not load: ${String(error)}`);
      this.store.set({ editing: false });
    }
  }

  /** Shows the reference entry for the line at the cursor. */
  private async onCursorMoved(typed: string, rest: string): Promise<void> {
    const { core } = this.session;
    let { at, offers } = await core.offers(typed, rest);
    // If a word is only partly typed, look up its most likely completion instead.
    const begun = /\S*$/.exec(typed)![0];
    const word = offers[0]?.word;
    if (begun && word && word !== begun)
      ({ at, offers } = await core.offers(typed.slice(0, -begun.length) + word, rest));
    if (at < 0 || at === this.exampleIndex) return;
    this.exampleIndex = at;
    this.store.changed();
  }

  /** Filters the reference by a search text. */
  search(searchText: string): void {
    this.searchText = searchText;
    this.store.changed();
  }

  /** Inserts a line below the cursor's line. */
  insert(line: string): void {
    if (this.view) void import("./editor").then(({ insert }) => insert(this.view!, line));
  }

  /**
   * Selects the words that the user is most likely to edit (`template.first`), as soon as the
   * template's text is in the editor.
   */
  select(template: Template): void {
    this.pendingTemplate = template;
  }

  /** Updates the editor from the store: the text, the errors, and the line of the current event. */
  async follow(failures: Failure[] = []): Promise<void> {
    const { run } = this.session;
    if (!this.store.state.editing || !this.view || !this.container?.isConnected) return;
    const { goToLine, selectRange, show } = await import("./editor");
    const line = lineAt(run.state.trace, run.state.position);
    if (!this.view) return;
    // Until a typed text has run, the line numbers are those of an earlier text.
    const isCurrent = !this.session.isTyping && run.isSettled;
    const remarks = isCurrent ? problemsOf(run, failures) : undefined;
    show(this.view, this.session.text, run.state.errors, line, remarks);

    const { lineToEdit } = this.store.state;
    if (lineToEdit) {
      this.store.set({ lineToEdit: 0 });
      goToLine(this.view, lineToEdit);
    }

    if (this.pendingTemplate?.text !== this.session.text) return;
    selectRange(
      this.view,
      this.pendingTemplate.text.indexOf(this.pendingTemplate.first),
      this.pendingTemplate.first.length,
    );
    this.pendingTemplate = undefined;
  }
}

/** Scrolls the read-only listing so that its highlighted line is visible. */
export function revealLine(): void {
  const line = document.querySelector<HTMLElement>(".listing .line.now");
  const box = line?.closest<HTMLElement>(".panel");
  if (!line || !box) return;
  const top = line.offsetTop - box.offsetTop;
  if (top < box.scrollTop + 40 || top > box.scrollTop + box.clientHeight - 60) {
    box.scrollTop = top - box.clientHeight / 2;
  }
}
