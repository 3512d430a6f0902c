// The state behind the form of settings. The form stores no settings of its own: it reads them from
// the scenario's text, and each change rewrites that text as a step that can be undone.

import type { Exploration, Fault, OptionTable } from "../engine/abi";
import type { Cores } from "../engine/cores";
import { isFromSearch, worstViolation } from "../model/failure";
import {
  acceptorsOf,
  isSearchScenario,
  type Options,
  quorumOptions,
  readSettings,
  repaired,
  type Settings,
  type Shown,
  type Sizes,
  searchScenario,
  twoValuesScenario,
  withAcceptor,
  withOptions,
  withoutDescription,
} from "../model/settings";
import { textOf } from "./catalog";
import type { Player } from "./player";
import { startSearch } from "./question";
import type { Session } from "./session";
import type { Store } from "./store";

/** The form goes no higher, because each acceptor makes the search many times larger. */
const MAX_ACCEPTORS = 5;
const REFUSAL_MS = 10_000;
/** The longest time that a failing run takes to play. */
const PLAYED_SECONDS = 12;
/** The limit of the search for two chosen values. It suffices for quorums of 2 among 5. */
const TWO_VALUES_STATES = 200_000;

/** A changed text, the name of its branch, and the node that it no longer has. */
interface Edit {
  text: string;
  name: string;
  removed?: string;
}

/** Whether the form can add or subtract one from a size. */
export function canStep(sizes: Sizes, size: keyof Sizes, by: 1 | -1): boolean {
  if (by < 0) return sizes[size] > 1;
  return sizes[size] < (size === "acceptors" ? MAX_ACCEPTORS : sizes.acceptors);
}

/** Without repairs there is no notice, because the form itself shows the change. */
function repairNotice(repairs: number): string {
  if (!repairs) return "";
  const lines = repairs === 1 ? "One line of the scenario was" : `${repairs} lines were`;
  return `${lines} shortened, made optional or commented out, to fit the new settings.`;
}

export class Experiment {
  /** The options of all protocols. It is empty until the core has listed them. */
  table: OptionTable = {};
  /** The number of changes that have not been applied yet. */
  waiting = 0;
  /** Whether the menu of rules is open. */
  showsRules = false;
  /** Whether the user has asked to watch a failing run, which has not arrived yet. */
  awaitsFailure = false;
  /** Whether `worstFailure` is searching. */
  prolongs = false;
  /** Changes are applied one at a time, so that two quick clicks both count. */
  private queue: Promise<void>;
  private read: (Shown & { settings: Settings; isSearch: boolean }) | undefined;

  constructor(
    private store: Store,
    private session: Session,
    private cores: Cores,
    private player: Player,
  ) {
    store.onFrame(() => this.playFailure());
    this.queue = session.core.options().then(
      (table) => {
        this.table = table;
        store.changed();
      },
      () => undefined, // the session reports a core that has failed
    );
  }

  /** The scenario on screen, or undefined if it cannot be parsed. */
  private get shown(): Shown | undefined {
    const { parsed, case: chosen, control } = this.session.run.state;
    return parsed?.ok ? { text: parsed.canonical, case: chosen, control } : undefined;
  }

  /**
   * The settings of the scenario, and whether it is the search that `search` creates. While the
   * text has an error, these are the last valid settings, so that the form stays in place.
   */
  get current(): { settings: Settings; isSearch: boolean } | undefined {
    const { shown, read } = this;
    const same = (key: keyof Shown): boolean => shown?.[key] === read?.[key];
    if (shown && !(same("text") && same("case") && same("control")))
      this.read = { ...shown, settings: readSettings(shown), isSearch: isSearchScenario(shown) };
    return this.read;
  }

  step(size: keyof Sizes, by: 1 | -1): void {
    this.change((shown, { sizes }) => {
      if (!sizes || !canStep(sizes, size, by)) return undefined;
      const next = { ...sizes, [size]: sizes[size] + by };
      if (size === "acceptors") {
        const name = next.acceptors === 1 ? "1 acceptor" : `${next.acceptors} acceptors`;
        return { ...withAcceptor(shown, by, this.table), name };
      }
      // A quorum that the text made larger than the cluster would make the change fail.
      next.promises = Math.min(next.promises, next.acceptors);
      next.votes = Math.min(next.votes, next.acceptors);
      const text = withOptions(shown, quorumOptions(next), this.table);
      return { text, name: `quorums of ${next.promises} and ${next.votes}` };
    });
  }

  /** Sets an option. A default value is left out of the text. */
  set(option: string, value: string, isDefault: boolean): void {
    const changes: Options = { [option]: isDefault ? "" : value };
    this.change((shown) => ({
      text: withOptions(shown, changes, this.table),
      name: `${option}=${value}`,
    }));
  }

  /** Replaces the scenario by a search of its settings. A link to it repeats the search. */
  search(): void {
    this.enqueue(async (_, settings) => {
      if (!settings.sizes) return;
      this.session.run.set({ case: 0, run: 0, control: -1 });
      await this.session.rewrite(searchScenario(settings), "search", "");
    });
  }

  /**
   * The form's search stops at the first violation, often before any harm is done. This returns a
   * search that ends with two chosen values or, failing that, the first one. It returns undefined
   * if it is already searching, or if the user has moved on in the meantime.
   */
  async worstFailure(first: Exploration): Promise<Exploration | undefined> {
    if (this.prolongs) return undefined;
    if (first.violation === "chosen-once") return first;
    const { text } = this.session;
    const scenario = twoValuesScenario(this.current!.settings);
    const { core, result } = startSearch(this.cores, scenario, TWO_VALUES_STATES);
    this.prolongs = true;
    this.store.changed();
    const found = await result;
    core.close();
    this.prolongs = false;
    this.store.changed();
    if (text !== this.session.text || this.store.run !== this.session.run) return undefined;
    return typeof found !== "string" && found.counterexample ? found : first;
  }

  private playFailure(): void {
    const { verdict, pending, moved, trace } = this.store.run.state;
    if (!this.awaitsFailure || !verdict || pending) return;
    this.awaitsFailure = false;
    if (!moved) this.player.playTo(worstViolation(trace) + 1 || trace.count, PLAYED_SECONDS);
  }

  private enqueue(work: (shown: Shown, settings: Settings) => Promise<void>): void {
    this.waiting++;
    this.store.changed();
    this.queue = this.queue
      .then(async () => {
        await this.session.runTyped();
        const { shown } = this;
        if (!shown) throw new Error("fix the errors in the scenario first");
        await work(shown, readSettings(shown));
      })
      .catch((error: Error) => {
        const reason = error.message.replaceAll("`", "");
        this.session.toast(`The settings were not changed: ${reason}.`, REFUSAL_MS);
      })
      .finally(() => {
        this.waiting--;
        this.store.changed();
      });
  }

  private change(edit: (shown: Shown, settings: Settings) => Edit | undefined): void {
    this.enqueue(async (shown, settings) => {
      const { text: before } = this.session;
      const made = edit(shown, settings);
      if (!made || made.text === shown.text) return;
      const changed = { ...shown, text: made.text };
      const [text, repairs] = isSearchScenario(shown)
        ? [searchScenario(readSettings(changed)), 0]
        : await this.repair({ ...shown, text: await this.undescribed(made.text) }, made.removed);
      if (this.session.text !== before) throw new Error("the scenario changed in the meantime");
      if (text === shown.text) throw new Error(`${made.name} has no effect on this search`);
      await this.session.rewrite(text, made.name, repairNotice(repairs));
    });
  }

  /** Removes the description that the library or a search wrote. The user's own lines stay. */
  private async undescribed(text: string): Promise<string> {
    const { title, about } = this.session.run.state.parsed!;
    if (isFromSearch(title, about.join(" "))) return withoutDescription(text, text);
    const entry = this.store.state.library.find((e) => e.title === title);
    return entry ? withoutDescription(text, await textOf(this.store, entry)) : text;
  }

  /**
   * Runs a changed scenario in a separate core, and repairs the lines that the core rejects until
   * it runs. Returns the text and the number of repaired lines.
   */
  private async repair(changed: Shown, removed = ""): Promise<[string, number]> {
    let finish = (_errors: Fault[]): void => undefined;
    const trial = this.cores.create((s) => {
      if (s.stream === "failed") finish(s.errors);
      // The session reports a core that breaks, when it runs the same text.
      else if (s.stream === "searching" || s.stream === "ended" || s.stream === "broken")
        finish([]);
    });
    const errorsOf = (text: string): Promise<Fault[]> =>
      new Promise((resolve, reject) => {
        finish = resolve;
        const which = { ...changed, text, run: this.session.run.state.run };
        trial
          .open(which, { width: 40, flags: 0 }, false)
          .then(({ errors }) => errors.length && resolve(errors), reject);
      });
    const lines = changed.text.split("\n");
    const others = acceptorsOf(changed);
    const repairs = new Set<number>();
    try {
      // This ends, because each repair brings a line closer to a comment, which has no repair.
      for (;;) {
        const errors = await errorsOf(lines.join("\n"));
        if (!errors.length) return [lines.join("\n"), repairs.size];
        for (const [line, text] of new Map(errors.map((e) => [e.line, e.text]))) {
          const better = repaired(lines[line - 1] ?? "", removed, others);
          if (better === undefined) throw new Error(text);
          lines[line - 1] = better;
          repairs.add(line);
        }
      }
    } finally {
      trial.close();
    }
  }
}
