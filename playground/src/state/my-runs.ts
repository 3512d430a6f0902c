// "My runs" saves a scenario as soon as the user changes it. A change to a saved text updates its
// entry; a change to any other text, such as an earlier branch, starts a new entry.

import { entryOf } from "./catalog";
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
  /** The last text saved, as the user wrote it. Its entry may hold the canonical form. */
  private last: { text: string; entry: SavedRun } | undefined;
  /** The change that could not be saved. Deleting a run makes space for it. */
  private unsaved: [before: string, after: string] | undefined;

  constructor(
    private store: Store,
    private session: Session,
    /** Whether a lesson or the game is shown instead of the workbench. */
    private isGuided: () => boolean,
  ) {
    this.refresh();
    addEventListener("storage", () => this.refresh());
    session.onEdit = (before, after) => this.save(before, after);
    session.loader.onParsed = (text, canonical) => {
      // A reload opens the reformatted (canonical) text. Store that form, so that the saved run is
      // still recognized after a reload.
      if (this.last?.entry.text !== text || canonical === text) return;
      this.save(text, canonical);
      this.last.text = text;
    };
  }

  private save(before: string, after: string): void {
    // Do not save lessons, the game, empty texts or unchanged library scenarios.
    if (this.isGuided() || !after.trim() || entryOf(this.store.state.library, after)) return;
    if (this.saved.find(after)) return;
    const previous = this.last?.text === before ? this.last.entry : this.saved.find(before);
    this.attempt("Your latest changes are not saved", () => {
      this.last = { text: after, entry: this.saved.save(after, previous, Date.now()) };
    });
    const warned = this.unsaved?.[1] === before;
    this.unsaved = this.failure ? [before, after] : undefined;
    // Warn once per scenario, not after every keystroke.
    if (!this.failure || warned) return;
    const warning = `${this.failure} Use “Share” to keep this run.`;
    // Defer the warning so that it replaces the toast of the action that made this change.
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
    if (this.unsaved) this.save(...this.unsaved);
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
