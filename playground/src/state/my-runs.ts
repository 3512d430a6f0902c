// "My runs" saves a scenario as soon as the user changes it, and keeps that entry up to date until
// another scenario is opened.

import { entryOf } from "./catalog";
import type { Lessons } from "./lessons";
import { type SavedRun, SavedRuns } from "./saved-runs";
import type { Session } from "./session";
import type { Store } from "./store";

const WARNING_MS = 12_000;

export class MyRuns {
  /** The saved runs, as they were last read. */
  runs: SavedRun[] = [];
  /** The runs deleted during this visit, which can still be restored. */
  deleted: SavedRun[] = [];
  /** Why the last change could not be stored, or "". */
  failure = "";
  /** The key of the run whose name is being edited, or "". */
  renaming = "";

  private saved = new SavedRuns(() => localStorage);
  /** The scenario that is being edited, its entry, and whether a failure was already reported. */
  private work: { opened: Session["opened"]; entry?: SavedRun; warned?: boolean } | undefined;
  /** The text that could not be saved. Deleting a run makes space for it. */
  private unsaved = "";

  constructor(
    private store: Store,
    private session: Session,
    private lessons: Lessons,
  ) {
    this.refresh();
    addEventListener("storage", () => this.refresh());
    session.onEdit = (text) => this.save(text);
    session.onParsed = (text, canonical) => {
      // A reload opens the canonical text, which must lead back to the same entry.
      const saved = this.work?.opened === session.opened && this.work.entry?.text === text;
      if (saved && canonical !== text) this.save(canonical);
    };
  }

  private save(text: string): void {
    const { opened } = this.session;
    if (this.work?.opened !== opened) this.work = { opened, entry: this.saved.find(opened.text) };
    const { work } = this;
    this.unsaved = "";
    // Following a lesson, or undoing every change, does not produce anything of the user's own.
    if (this.lessons.calm || !text.trim() || entryOf(this.store.state.library, text)) return;
    if (this.saved.find(text)) return;
    this.attempt("Your latest changes are not saved", () => {
      work.entry = this.saved.save(text, work.entry, Date.now());
    });
    if (!this.failure) return;
    this.unsaved = text;
    if (work.warned) return;
    work.warned = true;
    // The action that made this change is about to show its own toast, and this one must win.
    const warning = `${this.failure} Use “Copy link” to keep this run.`;
    setTimeout(() => this.session.toast(warning, WARNING_MS));
  }

  rename(key: string, name: string): void {
    this.renaming = "";
    this.attempt("The run was not renamed", () => this.saved.rename(key, name.trim()));
  }

  delete(key: string): void {
    this.attempt("The run was not deleted", () => {
      const run = this.saved.delete(key);
      if (run) this.deleted.push(run);
    });
    if (this.unsaved && this.work?.opened === this.session.opened) this.save(this.unsaved);
  }

  restore(run: SavedRun): void {
    this.attempt("The run was not restored", () => {
      this.saved.put(run);
      this.deleted = this.deleted.filter((r) => r !== run);
    });
  }

  /** Changes the storage. If that fails, `failure` gives the consequence and the reason. */
  private attempt(consequence: string, change: () => void): void {
    try {
      change();
      this.failure = "";
    } catch (error) {
      this.failure = `${consequence}: ${(error as Error).message}.`;
    }
    this.refresh();
  }

  private refresh(): void {
    this.runs = this.saved.list();
    this.store.changed();
  }
}
