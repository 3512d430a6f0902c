// The scenario behind Play: a fixed beginning, and one line for each action of the visitor.

import beginning from "./cluster.synod";

/** The name of the client that sends the visitor's requests. */
export const VISITOR = "You";

/** The longest time that the language accepts, in milliseconds. */
const FOREVER = 1e9;

/** The maximum length of the text, a little below the scenario language's limit of 64 KiB. */
const MAX_LENGTH = 65_000;

const UNTIL = /^until (\d+)(m?s)$/;
const ACTION = /^at (\d+)ms try (.*)/;

export class Script {
  readonly title: string | undefined;
  /** The visitor's steps, with their times in milliseconds. */
  readonly actions: { at: number; step: string }[];

  private constructor(private lines: string[]) {
    this.title = lines.find((line) => line.startsWith("title "))?.slice("title ".length);
    this.actions = lines.flatMap((line) => {
      const [, at, step] = ACTION.exec(line) ?? [];
      return step ? [{ at: Number(at), step }] : [];
    });
  }

  /** Returns the script of a new cluster. */
  static fresh(): Script {
    return new Script(beginning.split("\n").filter((line) => /^\w/.test(line)));
  }

  /** Parses the scenario text of a link. Returns its script and its end time in milliseconds. */
  static read(text: string): { script: Script; end: number } {
    const lines = text.trimEnd().split("\n");
    const [, amount = 1, unit] = lines.map((line) => UNTIL.exec(line)).find(Boolean) ?? [];
    const end = Math.min(Number(amount) * (unit === "s" ? 1000 : 1), FOREVER);
    return { script: new Script(lines.filter((line) => !UNTIL.test(line))), end };
  }

  /** The names of the servers that are not members at first. */
  get spares(): string[] {
    const [, ...names] = this.lines.find((line) => line.startsWith("spares "))?.split(" ") ?? [];
    return names;
  }

  /** Whether the text is too long for a scenario. */
  get overflows(): boolean {
    return this.text().length > MAX_LENGTH;
  }

  /** Whether a server can start from a damaged disk. It cannot in the runs of older links. */
  get survivesDamage(): boolean {
    const protocol = this.lines.find((line) => line.startsWith("protocol ")) ?? "";
    const damage = / damage=(\w+)/.exec(protocol)?.[1];
    return damage ? damage !== "stop" : !protocol.includes(" defaults=0.12");
  }

  /** Returns the script with its text changed. */
  edited(edit: (text: string) => string): Script {
    return new Script(edit(this.lines.join("\n")).split("\n"));
  }

  titled(title: string): Script {
    return this.edited((text) => text.replace(/^title .*/m, `title ${title}`));
  }

  /** Returns the scenario of a run that ends at a time in milliseconds. */
  text(end = FOREVER): string {
    return `${this.lines.join("\n")}\nuntil ${end}ms\n`;
  }

  /** Returns the visitor's last step before a time that begins with the given words. */
  lastStep(words: string, time: number): string | undefined {
    return this.actions.filter(({ at, step }) => at < time && step.startsWith(words)).at(-1)
      ?.step;
  }

  /** Returns the script without the actions at and after a time. */
  before(time: number): Script {
    const timeOf = (line: string) => Number(/^at (\d+)ms /.exec(line)?.[1] ?? -1);
    return new Script(this.lines.filter((line) => timeOf(line) < time));
  }

  /**
   * Returns the script with more steps at `time`. Each is prefixed with `try`, so that a step that
   * has no effect is not an error.
   */
  with(time: number, steps: string[]): Script {
    return new Script([...this.lines, ...steps.map((step) => `at ${time}ms try ${step}`)]);
  }
}
