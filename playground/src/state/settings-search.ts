// "Can this go wrong?" on the page to read. It searches the settings in a separate core, so the
// visitor's run stays on screen, and can even be continued in the meantime.

import type { Exploration } from "../engine/abi";
import type { Core } from "../engine/core";
import type { Cores } from "../engine/cores";
import { type Settings, searchScenario } from "../model/settings";
import type { Experiment } from "./experiment";
import { startSearch } from "./question";
import type { Store } from "./store";

/** A search of some settings. `result` is undefined while it runs, and a string after an error. */
export interface Inquiry {
  scenario: string;
  progress?: Exploration;
  stopped?: boolean;
  result?: Exploration | string;
}

export class SettingsSearch {
  private latest: Inquiry | undefined;
  private core: Core | undefined;

  constructor(
    private store: Store,
    private experiment: Experiment,
    private cores: Cores,
  ) {
    store.onFrame(() => {
      // Nobody could see or stop a search of other settings.
      if (!this.core || (this.current && store.state.reading)) return;
      this.close();
      this.latest = undefined;
    });
  }

  /** The search of the settings on screen, if the visitor has asked for it. */
  get current(): Inquiry | undefined {
    const settings = this.latest && this.experiment.current?.settings;
    const applies = settings?.sizes && searchScenario(settings) === this.latest!.scenario;
    return applies ? this.latest : undefined;
  }

  /** Starts a search. `onAnswer` gets its result, unless the visitor has moved on by then. */
  ask(onAnswer: (result: Exploration) => void): void {
    this.experiment.withSettings((settings) => void this.search(settings, onAnswer));
  }

  stop(): void {
    if (this.core) this.latest!.stopped = true;
    this.close();
  }

  private async search(
    settings: Settings,
    onAnswer: (result: Exploration) => void,
  ): Promise<void> {
    this.close();
    const { text } = this.store.run.state;
    const inquiry: Inquiry = { scenario: searchScenario(settings) };
    const onProgress = (progress: Exploration): void => {
      inquiry.progress = progress;
      this.store.changed();
    };
    const { core, result } = startSearch(this.cores, inquiry.scenario, 0, onProgress);
    [this.latest, this.core] = [inquiry, core];
    inquiry.result = await result;
    if (this.core !== core) return;
    this.close();
    // Someone who has continued the run in the meantime must not lose it in the middle of a click.
    const isWaiting = this.store.run.state.text === text && this.store.state.reading;
    if (isWaiting && typeof inquiry.result !== "string") onAnswer(inquiry.result);
  }

  private close(): void {
    this.core?.close();
    this.core = undefined;
    this.store.changed();
  }
}
