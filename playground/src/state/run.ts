// A Run holds what the page knows about one execution: its scenario, its events, their layout, and
// the current position. Several runs can exist at once.

import type { Account, Describe, Fault, Parsed, Searching, Verdict } from "../engine/abi";
import type { Layout } from "../engine/layout";
import { Narrator } from "../model/narration";
import { Steps } from "../model/steps";
import { TableState } from "../model/table-state";
import { Trace } from "../model/trace";
import type { Branch } from "./branches";

/** The events that the diagram highlights; it dims all others. */
export interface Focus {
  title: string;
  events: ReadonlySet<number>;
  /**
   * `steps` holds the events for the inspector's list, in order. The last `shown` are displayed.
   */
  steps: number[];
  shown: number;
}

/** The user's selection: a message by its number, or a node by its index. */
export type Selection =
  { is: "message"; message: number } | { is: "node"; node: number } | undefined;

/** Where the events of a run come from: a scenario, the nodes of a cluster, or a file of events. */
export type Source = "text" | "cluster" | "file";

export interface RunState {
  source: Source;
  text: string;
  parsed: Parsed | undefined;
  errors: Fault[];
  case: number;
  run: number;
  control: number;
  trace: Trace;
  describe: Describe | undefined;
  verdict: Verdict | undefined;
  /** What happens in the trace, and why. A long run has it only once all its events have come. */
  account: Account | undefined;
  /** Whether another run has been requested and has not arrived yet. */
  pending: boolean;
  /** Whether the core is still simulating or searching the displayed run. */
  running: boolean;
  /** The progress of the run's searches, which start once all events have been simulated. */
  searching: Searching | undefined;
  /** The error with which the core failed, or "". */
  broken: string;
  layout: Layout | undefined;
  position: number;
  /** Whether the user has moved the playhead in this run. */
  moved: boolean;
  /** The playhead's x during playback. When it is undefined, the playhead is at `position`. */
  cursor: number | undefined;
  playing: 0 | 1 | -1;
  selection: Selection;
  /** The indexes of the hidden nodes, in ascending order. At least one node is always visible. */
  hidden: number[];
  /** The events highlighted by "Why?" or "Follow this value", if either is active. */
  focus: Focus | undefined;
  /** The name of the property whose explanation is open, or "". */
  property: string;
  /** Two events that together violate a property. The diagram highlights them. */
  pair: number[];
  words: string;
  /** The tree of edits of this scenario, indexed by id. It is empty until the first branch. */
  branches: Branch[];
  branch: number;
  /** The id of the library scenario that the text is identical to, or "". */
  open: string;
}

const initial = (): RunState => ({
  source: "text",
  text: "",
  parsed: undefined,
  errors: [],
  case: 0,
  run: 0,
  control: -1,
  trace: new Trace(),
  describe: undefined,
  verdict: undefined,
  account: undefined,
  pending: false,
  running: false,
  searching: undefined,
  broken: "",
  layout: undefined,
  position: 0,
  moved: false,
  cursor: undefined,
  playing: 0,
  selection: undefined,
  hidden: [],
  focus: undefined,
  property: "",
  pair: [],
  words: "",
  branches: [],
  branch: 0,
  open: "",
});

export class Run {
  readonly state: RunState = initial();
  private texts = new Map<number, string>();
  private tableOf: TableState | undefined;

  /**
   * Called to fetch the text of a sequence of executed commands that is not cached. The object that
   * owns this run's core sets this callback.
   */
  onMissingState: (history: number) => void = () => undefined;

  /** `changed` is called after each change, so that the page is drawn again. */
  constructor(private changed: () => void) {}

  set(patch: Partial<RunState>): void {
    const hidden = this.hiddenNames;
    Object.assign(this.state, patch);
    // An edit can renumber the nodes, so a hidden node is recognized by its name.
    if ("describe" in patch) this.state.hidden = this.indexesToHide(hidden);
    if ("describe" in patch || "trace" in patch) this.tableOf = undefined;
    if ("trace" in patch) {
      this.texts.clear();
      this.state.focus = undefined;
      this.state.account = patch.account;
    }
    this.changed();
  }

  /** Whether the displayed events are complete, and belong to the current text. */
  get isSettled(): boolean {
    const { pending, running, searching } = this.state;
    return !pending && (!running || searching !== undefined);
  }

  /** The scenario as it was before the user's changes. */
  get originalText(): string {
    return this.state.branches[0]?.text ?? this.state.text;
  }

  /** The indexes of the nodes that are not hidden. */
  get visible(): number[] {
    const { describe, hidden } = this.state;
    return describe?.nodes.map((_, n) => n).filter((n) => !hidden.includes(n)) ?? [];
  }

  get hiddenNames(): string[] {
    return this.state.hidden.map((n) => this.state.describe!.nodes[n]!.name);
  }

  /** Hides exactly the nodes with these names. */
  hide(names: string[]): void {
    const hidden = this.indexesToHide(names);
    if (hidden.join() !== this.state.hidden.join()) this.set({ hidden });
  }

  toggleHidden(node: number): void {
    const { name } = this.state.describe!.nodes[node]!;
    const others = this.hiddenNames.filter((n) => n !== name);
    this.hide(this.state.hidden.includes(node) ? others : [...others, name]);
  }

  private indexesToHide(names: string[]): number[] {
    const nodes = this.state.describe?.nodes ?? [];
    const hidden = nodes.flatMap(({ name }, n) => (names.includes(name) ? [n] : []));
    return hidden.length < nodes.length ? hidden : [];
  }

  /** The state table of this run. */
  get table(): TableState {
    const { trace, describe } = this.state;
    const rows = describe?.rows.length ?? 0;
    const nodes = describe?.nodes.length ?? 0;
    this.tableOf ??= new TableState(trace, rows, nodes);
    return this.tableOf;
  }

  /** The positions at which playback can stop. */
  get steps(): Steps {
    return new Steps(this.state.layout, this.state.trace.count);
  }

  /** The narrator of this run's events, or undefined while no run is open. */
  get narrator(): Narrator | undefined {
    const { trace, describe, layout, words, account } = this.state;
    if (!describe) return undefined;
    return new Narrator(trace, describe, layout, words, (h) => this.stateText(h), account);
  }

  private stateText(history: number): string {
    const known = this.texts.get(history);
    if (known !== undefined) return known;
    this.texts.set(history, "…");
    this.onMissingState(history);
    return "…";
  }

  learnState(history: number, text: string): void {
    this.texts.set(history, text);
    this.changed();
  }
}
