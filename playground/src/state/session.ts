// A Session turns each user action into a new line of the scenario, and keeps the scenario's versions
// as branches. Its RunLoader then runs the scenario again.

import type { Core } from "../engine/core";
import type { Deed } from "../engine/core.gen";
import type { Cores } from "../engine/cores";
import { type Branch, grow, RecentRuns, root, withChild } from "./branches";
import { entryOf } from "./catalog";
import type { Landing, Opening } from "./landing";
import { isRedundant } from "./redundant";
import type { Run } from "./run";
import { RunLoader } from "./run-loader";
import type { Entry, Offer, Store } from "./store";

/** An edited scenario runs once the user has stopped typing for this long. */
const TYPING_MS = 300;
/** How long the toast with the Undo button stays after an action. */
const UNDO_MS = 7000;

export class Session {
  readonly core: Core;
  readonly loader: RunLoader;
  /** Text that the user has typed and that has not run yet. */
  private typed: string | undefined;
  private typingTimer: ReturnType<typeof setTimeout> | undefined;
  private recent: RecentRuns;
  /** Called when the user changes the text, before it runs. */
  onEdit: (before: string, after: string) => void = () => undefined;
  /** Prepares a text for the line of an action. */
  beforeAction = (text: string): string => text;

  constructor(
    private store: Store,
    readonly run: Run,
    cores: Cores,
    storage?: Storage,
  ) {
    this.recent = new RecentRuns(storage);
    this.loader = new RunLoader(store, run, cores, (text, ms) => this.toast(text, ms));
    this.core = this.loader.core;
  }

  /** The scenario as the user sees it, including edits that have not run yet. */
  get text(): string {
    return this.typed ?? this.run.state.text;
  }

  /**
   * Opens a scenario. The playhead goes to the position in `view`, or else to the run's opening
   * position. If this tab has shown the scenario before, its branches are restored.
   */
  async begin(text: string, view: Opening = {}, entry?: Entry, words?: string): Promise<void> {
    // Dismiss the toast, because its Undo button refers to the previous run.
    if (this.store.state.offers.length) this.dismissToast();
    this.run.set({
      ...this.recent.exchange(this.currentBranches(), text),
      open: entry?.id ?? "",
      case: view.case ?? 0,
      run: view.run ?? 0,
      control: view.control ?? -1,
      hidden: [],
      selection: undefined,
    });
    const landing = view.landing ?? { at: view.at === undefined ? "open" : view.at + 1 };
    this.loader.beginScenario(words);
    await this.rerun(text, landing, true);
  }

  /** Runs another scenario without recording it as an edit, and moves the playhead to its end. */
  async replace(text: string): Promise<void> {
    this.run.set({ branches: [], branch: 0, open: "" });
    await this.rerun(text, { at: "end", from: this.run.state.trace.count }, true);
  }

  /** Records the text being typed. It runs after a pause, or before the next action. */
  onTyped(text: string): void {
    this.typed = text;
    clearTimeout(this.typingTimer);
    this.typingTimer = setTimeout(() => void this.runTyped(), TYPING_MS);
  }

  /** Whether a typed text has not run yet. */
  get isTyping(): boolean {
    return this.typed !== undefined;
  }

  /** Runs the typed text, if it has not run yet. */
  async runTyped(): Promise<void> {
    if (this.typed !== undefined) await this.edit(this.typed);
  }

  /** Runs an edited text, and moves the playhead as far as needed to show its effect. */
  private async edit(text: string): Promise<void> {
    this.replaceText(text);
    const landing = this.loader.currentLanding();
    const before = this.run.state.trace;
    await this.rerun(
      text,
      typeof landing.at === "number" ? { at: "edit", from: landing.at, before } : landing,
    );
  }

  /** Makes an edited text the one that is shown. */
  private replaceText(text: string): void {
    this.typed = undefined;
    const { branches, branch, position, text: old } = this.run.state;
    // The original stays as it is: an edit of it becomes a branch of its own.
    if (branches.length && branch === 0) this.branchOff(text, "edited", position);
    else if (text !== old) this.onEdit(old, text);
    this.run.set({ text, open: this.entryOf(text) });
  }

  /** Returns the id of the library scenario with exactly this text, or "". */
  private entryOf(text: string): string {
    return entryOf(this.store.state.library, text)?.id ?? "";
  }

  /**
   * Prepares for opening another scenario. If the user has made an edit or an action that has not
   * run yet, it is kept in the text without being run. The URL of the current run then includes it.
   */
  leave(): void {
    if (this.typed !== undefined) this.replaceText(this.typed);
    else if (!this.run.state.pending || this.loader.isOnFirstRequest) return;
    this.run.set({ parsed: undefined, pending: false });
  }

  /**
   * Opens another run of the same scenario: another `case` section, another run of that section, or
   * the protocol variant of a `control` line.
   */
  async choose(which: { case?: number; run?: number; control?: number }): Promise<void> {
    void this.runTyped();
    const { state } = this.run;
    const fresh = which.case !== undefined && which.case !== state.case;
    this.run.set({ control: -1, ...(fresh ? { run: 0 } : {}), ...which });
    await this.rerun(state.text, { at: "open" });
  }

  /** Runs the same scenario again, and repeats its searches instead of using cached results. */
  async repeatSearches(): Promise<void> {
    void this.runTyped();
    await this.rerun(this.run.state.text, this.loader.currentLanding(), false, true);
  }

  /**
   * Applies an action to a message or node after `event`, by adding its statement to the scenario
   * and rerunning it. `more` is appended to the statement.
   */
  async act(deed: Deed, event: number, subject: number, more = ""): Promise<void> {
    await this.runTyped();
    // Event -1 would mean the end of the run, so an action at the start comes after event 0.
    const after = Math.max(event, 0);
    const statement = await this.loader.request(this.core.statement(deed, after, subject));
    if (statement) await this.write(statement + more, after);
    else if (statement === "")
      this.loader.refuse("This action is not possible at this point of the run.");
  }

  /**
   * Adds a statement to the scenario, or to a changed `text`, and runs the result. The statement
   * runs after an event, or becomes the last step if that is -1 or the run has no events.
   */
  async write(statement: string, after: number, text = this.run.state.text): Promise<void> {
    const { case: chosen, trace } = this.run.state;
    const event = trace.count ? after : -1;
    if (isRedundant(this.run.state, statement, event)) {
      this.toast("That is already the case, so the scenario is unchanged.");
      // On a double click, the second click may have canceled the run that the first one started.
      // If so, start that run again.
      if (this.loader.pending) await this.rerun(text, this.loader.currentLanding(), true);
      return;
    }
    const answer = await this.loader.request(
      this.core.record(this.beforeAction(text), statement, chosen, event),
    );
    if (!answer) return;
    if (this.typed !== undefined)
      return this.loader.refuse(
        "The scenario changed in the meantime. Please repeat the action.",
      );
    if (answer.text === undefined)
      return this.loader.refuse(
        answer.errors?.[0]?.text ?? "This action cannot be added to the scenario.",
      );
    const from = event < 0 ? trace.count : event + 1;
    this.branchOff(answer.text, statement, from);
    this.offerUndo(`Added to the scenario: ${statement}`);
    const line = `at event ${event} ${statement}`;
    await this.rerun(
      answer.text,
      event < 0 ? { at: "end", from } : { at: "line", line, from },
      true,
    );
  }

  /** Runs a changed text as a branch called `name`, and announces the change with `message`. */
  async rewrite(
    text: string,
    name: string,
    message: string,
    landing: Landing = { at: "open" },
  ): Promise<void> {
    this.branchOff(text, name, this.run.state.position);
    this.offerUndo(message);
    await this.rerun(text, landing, true);
  }

  private offerUndo(message: string): void {
    // The page to read lists its changes, and has an Undo button of its own.
    if (this.store.state.reading) return this.dismissToast();
    this.toast(message, UNDO_MS, [["Undo", () => void this.undo()]]);
  }

  /**
   * Switches to the version of the scenario (the branch) that has this text. It creates the branch
   * if necessary, and the tree of branches too.
   */
  private branchOff(text: string, said: string, position: number): void {
    const { text: old, position: from, branch } = this.run.state;
    const kept = this.currentBranches();
    const tree = kept.length ? { branches: kept, branch } : root(old, from);
    this.run.set({ ...grow(tree, text, said, position), open: this.entryOf(text) });
    this.onEdit(old, text);
  }

  /** Returns all branches, with the displayed branch updated to its current text and position. */
  private currentBranches(): Branch[] {
    const { branches, branch, text, position, parsed } = this.run.state;
    return branches.map((b) => {
      if (b.id !== branch) return b;
      // Until this branch's run is shown, `position` still belongs to the previous run.
      if (this.loader.shownBranch !== branch) return { ...b, text };
      return { ...b, text, position, canonical: parsed?.ok ? parsed.canonical : "" };
    });
  }

  /** Shows another branch. */
  async visit(id: number): Promise<void> {
    void this.runTyped();
    const { branches, branch } = this.run.state;
    const target = branches[id];
    if (!target || id === branch) return;
    const open = this.entryOf(target.text);
    this.run.set({ branches: this.currentBranches(), branch: id, open });
    await this.rerun(target.text, { at: target.position });
  }

  /** Whether there is an action or an edit to undo. */
  get canUndo(): boolean {
    const { branches, branch } = this.run.state;
    return (branches[branch]?.parent ?? -1) >= 0;
  }
  get canRedo(): boolean {
    const { branches, branch } = this.run.state;
    return (branches[branch]?.next ?? -1) >= 0;
  }

  /** Returns to the scenario before the last action or edit. The undone branch is kept. */
  async undo(): Promise<void> {
    await this.runTyped();
    if (!this.canUndo) return this.toast("There is nothing to undo.");
    const { branches, branch } = this.run.state;
    const { parent, said } = branches[branch]!;
    this.markForRedo(parent);
    if (!this.store.state.reading) this.toast(`Undone: ${said}`);
    await this.revertTo(parent);
  }

  /**
   * Returns to the original, or to another beginning. Redo brings the changes back, and so does
   * their entry in My runs.
   */
  async undoAll(text = this.run.state.branches[0]!.text): Promise<void> {
    const { branches, branch } = grow(this.run.state, text, "a new start", 0);
    this.run.set({ branches });
    this.markForRedo(branch);
    await this.visit(branch);
  }

  /** Shows another beginning, from which Undo returns. The run that it replaces stays in My runs. */
  async switchTo(text: string): Promise<void> {
    const said = "a new start";
    // A run that was just opened has no tree of branches yet.
    if (!this.run.state.branches.length) return await this.rewrite(text, said, "");
    const { branches, branch } = withChild(this.run.state, text, said, 0);
    this.run.set({ branches });
    await this.visit(branch);
  }

  /** Makes Redo lead from the branch `id` to the one that is shown. */
  private markForRedo(id: number): void {
    const { branches, branch } = this.run.state;
    this.run.set({ branches: branches.map((b) => (b.id === id ? { ...b, next: branch } : b)) });
  }

  async redo(): Promise<void> {
    await this.runTyped();
    const { branches, branch } = this.run.state;
    if (this.canRedo) await this.revertTo(branches[branch]!.next);
  }

  /** Shows a branch for undo or redo. Unlike `visit`, it also reports the change as an edit. */
  private async revertTo(id: number): Promise<void> {
    const { text, branches } = this.run.state;
    this.onEdit(text, branches[id]!.text);
    await this.visit(id);
  }

  /** Saves the branches, so that they survive a reload. */
  save(): void {
    if (this.typed !== undefined) this.replaceText(this.typed);
    this.recent.save(this.currentBranches());
  }

  /** Loads the explanations of the properties, which are taken from the editor's completions. */
  async loadMeanings(): Promise<void> {
    if (Object.keys(this.store.state.meanings).length) return;
    const { offers } = await this.core.offers(`${this.run.state.text.trimEnd()}\nexpect `, "");
    this.store.set({ meanings: Object.fromEntries(offers.map((o) => [o.word, o.means])) });
  }

  async format(): Promise<void> {
    void this.runTyped();
    const text = await this.loader.request(this.core.format(this.run.state.text));
    if (text !== undefined) await this.edit(text);
  }

  /** Runs a text in place of any that was typed. The arguments are those of `RunLoader.load`. */
  private async rerun(...args: Parameters<RunLoader["load"]>): Promise<void> {
    clearTimeout(this.typingTimer);
    this.typed = undefined;
    await this.loader.load(...args);
  }

  private toasts = 0;
  /** Shows a toast for `ms` milliseconds, with optional buttons. */
  toast(text: string, ms = 4000, offers: Offer[] = []): void {
    const number = ++this.toasts;
    this.store.set({ toast: text, offers });
    const over = () => number === this.toasts && this.dismissToast();
    // Start the timer once the toast is drawn, which can be late in a busy or background tab.
    requestAnimationFrame(() => setTimeout(over, ms));
  }

  dismissToast(): void {
    this.store.set({ toast: "", offers: [] });
  }
}
