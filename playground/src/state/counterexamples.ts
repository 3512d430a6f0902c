// Opens the runs that answer "Can this go wrong?". Each is a new entry of the browser's
// history, so the run from which the visitor asked stays as it is.

import type { Exploration } from "../engine/abi";
import type { Cores } from "../engine/cores";
import type { View } from "../engine/link";
import { type Settings, twoValuesScenario } from "../model/settings";
import type { Player } from "./player";
import { startSearch } from "./question";
import type { Session } from "./session";
import type { Store } from "./store";
import { type Origin, type Place, WaysBack } from "./ways-back";

/** The longest time that a failing run takes to play. */
const PLAYED_SECONDS = 12;
/** The limit of the search for two chosen values. It suffices for quorums of 2 among 5. */
const TWO_VALUES_STATES = 200_000;

/** How a run is shown once it has arrived. */
export interface Showing {
  /** `play` plays it up to the failure, and `failure` shows that moment at once. */
  start?: "play" | "failure";
  /** The answer that the run illustrates. The first sentence is the verdict. */
  answer?: string[];
  /** The default is the run on screen. */
  from?: Place;
}

export class Counterexamples {
  /** Whether `worst` is searching. */
  prolongs = false;
  /** Set while a requested run has not arrived yet. */
  private awaited: { origin: Origin; start: Showing["start"] } | undefined;
  private origins = new WaysBack();
  /** The texts of the run whose form of settings is unfolded again when the visitor returns. */
  private withOpenForm: (string | undefined)[] = [];

  constructor(
    private store: Store,
    private session: Session,
    private cores: Cores,
    private player: Player,
    private openText: (text: string, view: View, words?: string) => void,
  ) {
    store.onFrame(() => this.onArrival());
    store.onFrame(() => this.onReturn());
  }

  /** The visitor's own run, if the one on screen is a counterexample or was made from one. */
  get askedFrom(): Place | undefined {
    return this.origins.get(this.store.run.originalText)?.from;
  }

  /** The answer that the run on screen illustrates. It is empty once that run has been changed. */
  get answer(): string[] {
    const { run } = this.store;
    const isUnchanged = run.state.branch === 0 && !this.awaited;
    return (isUnchanged && this.origins.get(run.originalText)?.answer) || [];
  }

  /** The run to which the visitor returns from a counterexample that is opened now. */
  get here(): Place {
    const { text, position, branch, case: chosen, run, control, words } = this.store.run.state;
    const { picture } = this.store.state;
    // A counterexample becomes the visitor's own run only when they change it.
    const earlier = branch === 0 ? this.askedFrom : undefined;
    return (
      earlier ?? { text, view: { at: position - 1, case: chosen, run, control }, words, picture }
    );
  }

  /**
   * The form's search stops at the first violation, often before any harm is done. This returns a
   * search that ends with two chosen values or, failing that, the first one. It returns undefined
   * if it is already searching, or if the user has moved on in the meantime.
   */
  async worst(first: Exploration, settings: Settings): Promise<Exploration | undefined> {
    if (this.prolongs) return undefined;
    if (first.violation === "chosen-once") return first;
    const { text } = this.session;
    const { core, result } = startSearch(
      this.cores,
      twoValuesScenario(settings),
      TWO_VALUES_STATES,
    );
    this.prolongs = true;
    this.store.changed();
    const found = await result;
    core.close();
    this.prolongs = false;
    this.store.changed();
    if (text !== this.session.text || this.store.run !== this.session.run) return undefined;
    return typeof found !== "string" && found.counterexample ? found : first;
  }

  open(
    scenario: string,
    view: View,
    { start, answer = [], from = this.here }: Showing = {},
  ): void {
    const { text, parsed } = this.store.run.state;
    // The browser's history holds the canonical text.
    if (this.store.state.showsSettings) this.withOpenForm = [text, parsed?.canonical];
    this.store.set({ showsSettings: false });
    this.openText(scenario, view);
    this.awaited = { origin: { from, answer }, start };
  }

  /** Returns to the run from which the visitor asked. */
  goBack(): void {
    const key = this.store.run.originalText;
    const { from, earlier } = this.origins.get(key)!;
    if (earlier) this.origins.set(key, earlier);
    this.openText(from.text, from.view, from.words);
    this.store.set({ picture: from.picture });
  }

  private onArrival(): void {
    const { run } = this.store;
    const { verdict, pending, moved, trace, branches } = run.state;
    if (!this.awaited || !verdict || pending) return;
    const { origin, start } = this.awaited;
    this.awaited = undefined;
    // A search from a changed counterexample can find the same counterexample again.
    const isFromItself = branches.some(({ text }) => text === origin.from.text);
    if (isFromItself) origin.earlier = this.origins.get(run.originalText);
    this.origins.set(run.originalText, origin);
    this.store.changed();

    const failure = run.state.account?.outcome.position ?? trace.count;
    if (start === "failure") run.set({ position: failure });
    if (start === "play" && !moved) this.player.playTo(failure, PLAYED_SECONDS);
  }

  private onReturn(): void {
    if (this.awaited || !this.withOpenForm.includes(this.store.run.state.text)) return;
    this.withOpenForm = [];
    this.store.set({ showsSettings: true });
  }
}
