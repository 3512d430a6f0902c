// The state of the lesson editor. It saves each edit, has the core check the text, and shows the
// result as the open lesson, so the preview is exactly what a learner gets.

import type { App } from "../app";
import type { Chapter, Offers } from "../engine/abi";
import { decode } from "../engine/link";
import { fetchFile } from "../engine/site";
import { savedLink } from "../export/saved-page";
import { type ParsedLesson, type Path, type Place, place } from "../state/course";
import { type Draft, Drafts } from "../state/drafts";
import { readText } from "../ui/text-file";
import { type EditorView, edit, selectRange, show } from "./editor";
import { followLink } from "./file-drop";
import { copyOfPage } from "./lesson-copy";

/** The text is checked once the teacher has stopped typing for this long. */
const TYPING_MS = 300;
/** The size of the longest lesson, if it is saved as UTF-16. */
const MAX_FILE_BYTES = 2 * (64 << 10) + 2;

export type Pane = "text" | "preview" | "guide";

export class Writer {
  readonly drafts = new Drafts(() => localStorage);
  /** The element that holds the text editor. */
  readonly editorElement = document.createElement("div");
  draft: Draft = { id: "", text: "" };
  /** The result of the latest check. */
  result: ParsedLesson | undefined;
  /** Whether the lesson on screen was made from some version of this draft. */
  previewed = false;
  pane: Pane = "text";
  chapters: Chapter[] = [];
  private view: EditorView | undefined;
  private typingTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(readonly app: App) {
    this.editorElement.className = "editor";
    addEventListener("beforeunload", (e) => this.drafts.allSaved || e.preventDefault());
  }

  /** Edits a text as a draft of its own. The previous draft is kept. */
  open(text: string): void {
    this.draft = this.drafts.open(text);
    [this.result, this.previewed, this.pane] = [undefined, false, "text"];
    // A new editor has a new history, so Undo cannot bring in the text of another draft.
    this.view?.destroy();
    const listeners = {
      changed: (edited: string) => this.onEdit(edited),
      offered: (typed: string, rest: string) => this.offers(typed, rest),
      moved: () => this.followCursor(),
    };
    this.view = edit(this.editorElement, text, listeners, "Lesson");
    this.editorElement.scrollTop = 0;
    this.checkAfter(0);
  }

  /** Starts a draft from a page of the course. */
  async copy({ path, number }: Place): Promise<void> {
    try {
      const texts: string[] = await (await fetchFile("lesson-texts.json")).json();
      this.open(copyOfPage(texts[this.app.lessons.paths.indexOf(path)]!, number));
    } catch {
      this.app.session.toast("That page could not be loaded. Check your connection.");
    }
  }

  async openFile(file: File): Promise<void> {
    try {
      const saved = await savedLink(file);
      if (!saved) this.open(await lessonText(file));
      else if (saved.startsWith("#l=")) this.open((await decode(saved.replace("l", "s"))).text);
      // Any other saved page has no lesson to edit, so it opens as it would elsewhere.
      else await followLink(this.app, saved);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.app.session.toast(`${file.name} cannot be opened: ${reason}.`, 10_000);
    }
  }

  showPane(pane: Pane): void {
    this.pane = pane;
    this.app.store.changed();
  }

  /** Moves the cursor to the start of a line. */
  goTo(line: number): void {
    const { doc } = this.view!.state;
    this.showPane("text");
    const { from } = doc.line(Math.max(1, Math.min(line, doc.lines)));
    requestAnimationFrame(() => selectRange(this.view!, from, 0));
  }

  private onEdit(text: string): void {
    this.draft = this.drafts.save(this.draft, text);
    this.checkAfter(TYPING_MS);
  }

  private checkAfter(ms: number): void {
    this.app.store.set({ short: "", unshareable: "the lesson is still being checked" });
    clearTimeout(this.typingTimer);
    this.typingTimer = setTimeout(() => void this.check(), ms);
  }

  private async check(): Promise<void> {
    const { app, draft } = this;
    const result = await app.session.core.lesson<ParsedLesson>(draft.text, true).catch(failure);
    if (draft !== this.draft || !app.store.state.writing) return;
    this.result = result;
    show(this.view!, this.view!.state.doc.toString(), result.errors, 0);
    const [first] = result.errors;
    app.store.set({ unshareable: first ? `line ${first.line} of the lesson has an error` : "" });
    if (result.path) this.preview(result.path);
  }

  private preview(path: Path): void {
    const { lessons } = this.app;
    const before = this.previewed ? lessons.here?.page : undefined;
    lessons.custom = { path, text: this.draft.text };
    this.previewed = true;
    const here = place(path, this.pageAtCursor()) ?? place(path, 0)!;
    // After an edit of the prose, the preview stays where it is, for example at the conclusion.
    const same = here.page.run === before?.run && here.page.deed === before.deed;
    if (!same || (lessons.changed && !lessons.concluded)) lessons.open(here);
  }

  private pageAtCursor(): number {
    const { doc, selection } = this.view!.state;
    const above = doc.sliceString(0, doc.lineAt(selection.main.head).to);
    return (above.match(/^##[^\S\n]/gm)?.length ?? 1) - 1;
  }

  private followCursor(): void {
    const { lessons, store } = this.app;
    if (!store.state.writing || lessons.custom?.text !== this.draft.text) return;
    const number = this.pageAtCursor();
    if (lessons.here?.number !== number) lessons.open(place(lessons.custom.path, number));
  }

  /** Returns the completions of the scenario language, if the cursor is in a block that uses it. */
  private async offers(typed: string, rest: string): Promise<Offers> {
    const [, kind, above] = /```(run|move|watch)\n([^`]*)$/.exec(typed) ?? [];
    if (!kind) return { at: -1, ends: true, offers: [] };
    // The other blocks use the protocol and the nodes of the page's run.
    const run = kind === "run" ? "" : (this.app.lessons.here?.page.run ?? "");
    return await this.app.session.core.offers(run + above, rest.split("```")[0]!);
  }
}

/** Returns the text of a Markdown file. Throws an Error with the reason if it cannot be edited. */
async function lessonText(file: File): Promise<string> {
  if (file.size > MAX_FILE_BYTES) throw new Error("a lesson can have at most 64 KiB");
  const text = await readText(file);
  if (!text.trim()) throw new Error("it is empty");
  return text;
}

function failure(error: Error): ParsedLesson {
  const text = `the lesson could not be checked: ${error.message}`;
  return { errors: [{ line: 1, col: 1, text }], warnings: [] };
}
