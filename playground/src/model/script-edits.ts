// Changes to a scenario's text that a visitor makes without the editor.

import { linesOfCase } from "./add-node";
import { proseLine, withoutControls } from "./prose";
import type { Trace } from "./trace";

/** Joins statements such as `deliver accept #1 P1 -> A1` that share their sender or receiver. */
export function joinDeliveries(statements: string[]): string[] {
  const joined: { verb: string; from: string; to: string }[] = [];
  for (const statement of statements) {
    const [, verb = "", from = "", to = ""] = /^(.*) (\S+) -> (\S+)$/.exec(statement) ?? [];
    const last = joined.at(-1);
    if (last?.verb === verb && last.from === from && !last.to.split(" ").includes(to))
      last.to += ` ${to}`;
    else if (last?.verb === verb && last.to === to && !last.from.split(" ").includes(from))
      last.from += ` ${from}`;
    else joined.push({ verb, from, to });
  }
  return joined.map(({ verb, from, to }) => `${verb} ${from} -> ${to}`);
}

/** Writes a value as one word of the scenario language. A quotation mark within it is doubled. */
export function valueWord(value: string): string {
  if (/^[\p{L}\d]+(_[\p{L}\d]+)*$/u.test(value) && value.toLowerCase() !== "with") return value;
  return `"${withoutControls(value, "\t").replaceAll('"', '""')}"`;
}

/** Returns the value from which `valueWord` made a word. */
export function typedValue(word: string): string {
  return /^"(.*)"$/.exec(word)?.[1]?.replaceAll('""', '"') ?? word;
}

/** Replaces the title and the explanation of the `case` section with the index `chosen`. */
export function withHeading(text: string, chosen: number, title: string, about: string): string {
  const lines = text.split("\n");
  const old = ["title", "about"].flatMap((keyword) => linesOfCase(lines, chosen, keyword));
  const heading = [];
  if (title.trim()) heading.push(proseLine("title", title));
  if (about.trim()) heading.push(proseLine("about", about));
  const rest = lines.filter((_, i) => !old.includes(i));
  // The line with the language's version must stay first.
  return rest
    .toSpliced(rest.findIndex((line) => line.startsWith("synod ")) + 1, 0, ...heading)
    .join("\n");
}

/** The first words of the lines that set a run up. `disk` and `timeout` can also begin a step. */
const SETUP = new RegExp(
  "^((synod|protocol|servers|proposers|acceptors|learners|clients|coordinator|participants|" +
    "spares|machine|words|seed|network|link|detector|retry|schedule|until|disk sync) |" +
    "timeout [\\d.]+[a-zµ]*s\\b)",
);

export const isSetup = (line: string): boolean => SETUP.test(line);

/** Returns a scenario with the same nodes and rules, in which nothing has happened yet. */
export function withoutSteps(text: string): string {
  return `${text.split("\n").filter(isSetup).join("\n")}\n`;
}

/**
 * Turns the `at event` lines of a run by hand into plain steps, at the places where they ran. Other
 * settings give the events other numbers, so those lines would otherwise run at the wrong moment.
 */
export function withActionsInPlace(text: string, trace: Trace): string {
  const lines = text.split("\n");
  const isAction = (n: number) => ACTION.test(lines[n]!);
  const ran = new Set<number>();
  for (let i = 0; i < trace.count; i++) if (trace.line(i)) ran.add(trace.line(i) - 1);
  const order = [...lines.keys()].filter((n) => !isAction(n));
  let previous = -1;
  for (const n of ran) {
    if (isAction(n)) order.splice(order.indexOf(previous) + 1, 0, n);
    previous = n;
  }
  return order.map((n) => lines[n]!.replace(ACTION, "")).join("\n");
}

const ACTION = /^at event \d+ /;
