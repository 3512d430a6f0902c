// A Session connects a scenario, a core and a Run. It opens the scenario, receives the streamed
// events, and turns each user action into a new line of the scenario, which it then runs again.

import type { Describe, Fault, LayoutOptions, Parsed, Stream } from "../engine/abi";
import type { Core } from "../engine/core";
import { type Deed, LayoutFlag } from "../engine/core.gen";
import type { Cores } from "../engine/cores";
import { ALL_WORDS, Layout, words as wordFlag } from "../engine/layout";
import { loadParser } from "../engine/statements";
import { Trace } from "../model/trace";
import { type Branch, grow, RecentRuns, root, withChild } from "./branches";
import { entryOf } from "./catalog";
import { detailFlag } from "./detail";
import { type Landing, landingPosition, type Opening } from "./landing";
import { notationFor } from "./notation";
import { isRedundant } from "./redundant";
import type { Run } from "./run";
import type { Entry, Offer, Store } from "./store";

/** An edited scenario runs once the user has stopped typing for this long. */
const TYPING_MS = 300;
/** How long the toast with the Undo button stays after an action. */
const UNDO_MS = 7000;

const ended = { running: false, searching: undefined };

export class Session {
  readonly core: Core;
  /** Where the playhead should go in the incoming run. Undefined once it is there. */
  private landing: Landing | undefined;
  /** The landing of a text that is being parsed. */
  private nextLanding: Landing | undefined;
  private shape: LayoutOptions = { width: 0, flags: 0 };
  /** The number of the last request for another run; answers to earlier ones are dropped. */
  private lastRequest = 0;
  /** The number of the request that `begin` made to open the current scenario. */
  private pageRequest = 0;
  /** The number of the last request that was answered, with either a run or an error. */
  private lastAnswered = 0;
  /** The run that is streaming in, until its first layout arrives and it is shown. */
  private incoming: { describe: Describe; trace: Trace } | undefined;
  /** The branch whose run is shown. */
  private shownBranch = 0;
  /** Whether the core's open run differs from the displayed one. */
  private otherOpen = false;
  /**
   * Whether the next run uses its own default names for messages and variables, instead of the
   * notation that was selected for the previous run.
   */
  private ownWords = true;
  /** The notation requested by the link that is being opened. */
  private linkWords: string | undefined;
  /** Text that the user has typed and that has not run yet. */
  private typed: string | undefined;
  private typingTimer: ReturnType<typeof setTimeout> | undefined;
  private recent: RecentRuns;
  /** Whether the latest run repeats the searches of the one before. */
  private repeats = false;
  /** Called when the user changes the text, before it runs. */
  onEdit: (before: string, after: string) => void = () => undefined;
  /** Prepares a text for the line of an action. */
  beforeAction = (text: string): string => text;
  /** Called when a text turns out to be valid. */
  onParsed: (text: string, canonical: string) => void = () => undefined;

  constructor(
    private store: Store,
    readonly run: Run,
    cores: Cores,
    storage?: Storage,
  ) {
    this.recent = new RecentRuns(storage);
    this.core = cores.create((s) => this.receive(s));
    run.onMissingState = (h) => void this.askState(h);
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
    [this.ownWords, this.linkWords] = [true, words];
    const landing = view.landing ?? { at: view.at === undefined ? "open" : view.at + 1 };
    this.pageRequest = this.lastRequest + 1;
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
    const landing = this.currentLanding();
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
    else if (!this.run.state.pending || this.lastRequest === this.pageRequest) return;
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
    await this.rerun(this.run.state.text, this.currentLanding(), false, true);
  }

  /**
   * Applies an action to a message or node after `event`, by adding its statement to the scenario
   * and rerunning it. `more` is appended to the statement.
   */
  async act(deed: Deed, event: number, subject: number, more = ""): Promise<void> {
    await this.runTyped();
    // Event -1 would mean the end of the run, so an action at the start comes after event 0.
    const after = Math.max(event, 0);
    const statement = await this.request(this.core.statement(deed, after, subject));
    if (statement) await this.write(statement + more, after);
    else if (statement === "")
      this.refuse("This action is not possible at this point of the run.");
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
      if (this.pending) await this.rerun(text, this.currentLanding(), true);
      return;
    }
    const answer = await this.request(
      this.core.record(this.beforeAction(text), statement, chosen, event),
    );
    if (!answer) return;
    if (this.typed !== undefined)
      return this.refuse("The scenario changed in the meantime. Please repeat the action.");
    if (answer.text === undefined)
      return this.refuse(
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
      if (this.shownBranch !== branch) return { ...b, text };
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
    const text = await this.request(this.core.format(this.run.state.text));
    if (text !== undefined) await this.edit(text);
  }

  /** Requests a new layout if the row height, direction, notation or detail has changed. */
  reshape(rowHeight: number, vertical: boolean): void {
    const { describe, words } = this.run.state;
    const own = this.ownWords || !describe || words === describe.words;
    const vocabulary = own ? -1 : describe.vocabularies.indexOf(words);
    const flags =
      (vertical ? LayoutFlag.Vertical : 0) |
      detailFlag(this.store.state.detail) |
      (vocabulary >= 0 ? wordFlag(vocabulary) : 0);
    if (this.shape.width === rowHeight && this.shape.flags === flags) return;
    this.shape = { width: rowHeight, flags };
    if (describe) void this.core.layout(this.shape);
  }

  /** Begins a request for another run and returns its number. */
  private startRequest(): number {
    this.run.set({ pending: true });
    return ++this.lastRequest;
  }

  /**
   * Awaits a call to the core that prepares the next run. It returns undefined if another request
   * began in the meantime, or if the call failed, in which case a toast gives the reason.
   */
  private async request<T>(question: Promise<T>): Promise<T | undefined> {
    const request = this.startRequest();
    try {
      const answer = await question;
      return request === this.lastRequest ? answer : undefined;
    } catch (error) {
      if (request === this.lastRequest) this.refuse(reason(error));
      return undefined;
    }
  }

  /** Abandons the latest request, and keeps the run that is displayed or streaming in. */
  private keepRun(): void {
    this.nextLanding = undefined;
    this.lastAnswered = this.lastRequest;
    this.run.set({ pending: this.incoming !== undefined });
  }

  private refuse(why: string): void {
    this.keepRun();
    this.toast(why);
  }

  /** Where the playhead is going in the current text's run, if it has not arrived there yet. */
  get destination(): Landing | undefined {
    return (
      this.nextLanding ?? (this.otherOpen || !this.run.state.moved ? this.landing : undefined)
    );
  }

  /** Returns where the playhead should go in the next run: where it is, or was about to go. */
  private currentLanding(): Landing {
    const { moved, position } = this.run.state;
    return moved || !this.landing ? { at: position } : this.landing;
  }

  /**
   * Parses and runs a scenario. If `canonical` is set, the text is reformatted first. Callers set
   * it unless the user is typing, because links hold the reformatted text and events refer to its
   * line numbers. If `skipCache` is set, searches are repeated even if they have a cached result.
   */
  private async rerun(
    text: string,
    landing: Landing,
    canonical = false,
    skipCache = false,
  ): Promise<void> {
    const request = this.startRequest();
    clearTimeout(this.typingTimer);
    this.typed = undefined;
    this.nextLanding = landing;
    this.run.set({ text, playing: 0, cursor: undefined, pair: [], broken: "" });
    try {
      const [, parsed] = await Promise.all([loadParser(this.core), this.core.parse(text)]);
      if (request !== this.lastRequest) return;
      this.run.set({ parsed, errors: parsed.errors });
      if (!parsed.ok && canonical) this.clear();
      if (!parsed.ok) return this.keepRun();
      this.onParsed(text, parsed.canonical);
      this.clampChoice(parsed);
      const runs = canonical ? parsed.canonical : text;
      this.run.set({ text: runs });
      await this.open(runs, landing, skipCache);
    } catch (error) {
      if (request !== this.lastRequest) return;
      this.lastAnswered = request;
      this.showBroken(reason(error));
    }
  }

  /** Clears the previous run, when a newly opened scenario has errors and cannot run. */
  private clear(): void {
    this.core.leave();
    this.incoming = undefined;
    this.run.set({
      ...ended,
      trace: new Trace(),
      describe: undefined,
      layout: undefined,
      verdict: undefined,
      position: 0,
    });
  }

  /** Opens a run of a valid scenario. Further messages from the previous run are ignored. */
  private async open(text: string, landing: Landing, skipCache: boolean): Promise<void> {
    const { case: chosen, run, control } = this.run.state;
    const request = this.lastRequest;
    this.lastAnswered = request;
    [this.landing, this.incoming] = [landing, undefined];
    this.nextLanding = undefined;
    const which = { text, case: chosen, run, control };
    if (this.ownWords)
      this.shape = { ...this.shape, flags: this.shape.flags & ~wordFlag(ALL_WORDS) };
    this.otherOpen = true;
    this.repeats = skipCache;
    const { errors } = await this.core.open(which, this.shape, skipCache);
    if (request === this.lastAnswered && errors?.length) this.showErrors(errors);
  }

  /** Falls back to the first `case` section and the first run if the selected ones do not exist. */
  private clampChoice(parsed: Parsed): void {
    const { case: chosen, run, control } = this.run.state;
    const found = parsed.cases[chosen];
    const runs = found?.runs ?? parsed.runs;
    const controls = found?.controls.length ?? 0;
    if (found && run >= 0 && run < runs && control < controls) return;
    this.run.set({ case: found ? chosen : 0, run: 0, control: -1 });
    this.toast("The scenario has no such case or run, so the first one is shown.", 8000);
  }

  /**
   * Fetches the text of a sequence of executed commands, by its number. The core knows only the
   * sequences of the run that it has open.
   */
  private async askState(history: number): Promise<void> {
    const { trace } = this.run.state;
    if (this.otherOpen) return;
    const text = await this.core.stateText(history);
    if (trace === this.run.state.trace) this.run.learnState(history, text);
  }

  private get pending(): boolean {
    return this.lastAnswered !== this.lastRequest;
  }

  private showErrors(errors: Fault[]): void {
    this.run.set({ ...ended, errors, pending: this.pending });
  }

  private showBroken(problem: string): void {
    this.incoming = undefined;
    this.run.set({ ...ended, pending: this.pending, broken: problem });
  }

  /** Handles a streamed message. The previous run stays on screen until the next has a layout. */
  private receive(s: Stream): void {
    const { run } = this;
    switch (s.stream) {
      case "opened":
        this.incoming = { describe: s.describe, trace: new Trace(s.initial) };
        return;
      case "chunk": {
        const trace = this.incoming?.trace ?? run.state.trace;
        trace.append(s.records, s.changes, s.names, s.replaces, s.facts);
        if (!this.incoming) this.land(false);
        return;
      }
      case "layout": {
        const { describe } = this.incoming ?? run.state;
        return this.show(new Layout(s.arrays, s.figures, s.shape, describe?.nodes));
      }
      case "account":
        return run.set({ account: s.account });
      case "searching":
        run.set({ searching: s.searching });
        if (s.describe) run.set({ describe: s.describe });
        return this.land(false);
      case "ended":
        run.set({ ...ended, verdict: s.verdict, describe: s.describe });
        return this.land(true);
      case "failed":
        this.showErrors(s.errors);
        return this.land(true);
      case "broken":
        return this.showBroken(s.problem);
    }
  }

  private show(layout: Layout): void {
    const next = this.incoming;
    this.incoming = undefined;
    this.run.set({ layout });
    if (!next) return;
    this.shownBranch = this.run.state.branch;
    const { words: read, describe, verdict, trace } = this.run.state;
    // A repeated search that fills the picture stays until its first report. Otherwise an empty
    // diagram would flash up, and the search's button would lose the focus.
    const explorations = this.repeats && !trace.count ? verdict?.explorations : undefined;
    // Keep the notation across runs only if the user or the link chose it.
    const chosen = this.ownWords ? this.linkWords : read === describe?.words ? undefined : read;
    const words = notationFor(next.describe, this.run.state.text, chosen);
    this.ownWords = this.otherOpen = false;
    this.run.set({
      ...next,
      words,
      verdict: undefined,
      // While waiting for the rest of the new run, show the initial events that it shares with the
      // previous run.
      position:
        this.landing && "from" in this.landing
          ? Math.min(this.landing.from, next.trace.count)
          : 0,
      moved: false,
      selection: undefined,
      running: true,
      searching: explorations && { explorations, rate: 0 },
      pending: this.pending,
    });
    this.land(false);
  }

  /**
   * Moves the playhead to the requested place (`landing`) as soon as that event has arrived. It
   * does nothing if the user has moved the playhead in the meantime.
   */
  private land(ended: boolean): void {
    const { trace, moved } = this.run.state;
    const at = this.landing ? landingPosition(this.run.state, this.landing, ended) : -1;
    if (moved || at < 0 || (trace.count < at && !ended)) return this.run.set({});
    this.landing = undefined;
    this.run.set({ position: Math.min(at, trace.count) });
  }

  /** The position at which the run opens by default, or -1 if it is not known yet. */
  get opening(): number {
    return landingPosition(this.run.state, { at: "open" }, this.run.state.verdict !== undefined);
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

function reason(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
