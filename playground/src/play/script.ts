// The scenario behind Play: a fixed beginning, and one line for each action of the visitor.

import {
  actionOf,
  type Statement,
  settingOf,
  statementOf,
  statementsOf,
} from "../engine/statements";
import beginning from "./cluster.synod";

/** The name of the client that sends the visitor's requests. */
export const VISITOR = "You";

/** The longest time that the language accepts, in milliseconds. */
const FOREVER = 1e9;

/** The maximum length of the text, a little below the scenario language's limit of 64 KiB. */
const MAX_LENGTH = 65_000;

/** A step of the visitor. */
export interface Action extends Statement {
  /** Its time in milliseconds. */
  at: number;
  /** Its text, without the time and `try`. */
  step: string;
}

/** Returns a line as an action if it is one, and otherwise as it was written. */
function lineOf(s: Statement): Action | string {
  if (s.when !== "at" || !s.isOptional) return s.source;
  return { ...s, at: s.time / 1000, step: actionOf(s).slice("try ".length) };
}

export class Script {
  readonly actions: Action[];
  /** The other lines. They are parsed when they are needed, because the core may not be there yet. */
  private setup: string;

  private constructor(private lines: (Action | string)[]) {
    this.actions = lines.filter((line) => typeof line !== "string");
    this.setup = lines.filter((line) => typeof line === "string").join("\n");
  }

  /** Returns the script of a new cluster. It can be called before the core has loaded. */
  static fresh(title?: string): Script {
    const lines = beginning.split("\n").filter((line) => line && line[0] !== "#");
    return new Script(title ? lines.with(0, `title ${title}`) : lines);
  }

  /** Parses the scenario text of a link. Returns its script and its end time in milliseconds. */
  static read(text: string): { script: Script; end: number } {
    const all = statementsOf(text.trimEnd());
    const until = all.find((s) => s.keyword === "until");
    const end = Math.min(Math.ceil((until?.time || 1) / 1000), FOREVER);
    return { script: new Script(all.filter((s) => s.keyword !== "until").map(lineOf)), end };
  }

  get title(): string | undefined {
    return settingOf(this.setup, "title")?.args[0];
  }

  /** The number of the line at which the visitor's actions begin. */
  get firstActionLine(): number {
    const index = this.lines.findIndex((line) => typeof line !== "string");
    return (index < 0 ? this.lines.length : index) + 1;
  }

  /** Whether the text is too long for a scenario. */
  get overflows(): boolean {
    return this.text().length > MAX_LENGTH;
  }

  /** Whether a server can start from a damaged disk. It cannot in the runs of older links. */
  get survivesDamage(): boolean {
    const { damage, defaults } = settingOf(this.setup, "protocol")?.options ?? {};
    return damage ? damage !== "stop" : defaults !== "0.12";
  }

  /** Returns the script with its text changed. */
  edited(edit: (text: string) => string): Script {
    return new Script(statementsOf(edit(this.source)).map(lineOf));
  }

  private get source(): string {
    return this.lines.map((line) => (typeof line === "string" ? line : line.source)).join("\n");
  }

  /** Returns the scenario of a run that ends at a time in milliseconds. */
  text(end = FOREVER): string {
    return `${this.source}\nuntil ${end}ms\n`;
  }

  /** Returns the visitor's last step with a keyword before a time. */
  lastStep(keyword: string, time: number): Action | undefined {
    return this.actions.findLast((action) => action.at < time && action.keyword === keyword);
  }

  /** Returns the script without the actions at and after a time. */
  before(time: number): Script {
    return new Script(this.lines.filter((line) => typeof line === "string" || line.at < time));
  }

  /**
   * Returns the script with more steps at `time`. Each is prefixed with `try`, so that a step that
   * has no effect is not an error.
   */
  with(time: number, steps: string[]): Script {
    const added = steps.map((step) => lineOf(statementOf(`at ${time}ms try ${step}`)));
    return new Script([...this.lines, ...added]);
  }
}
