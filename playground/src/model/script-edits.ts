// Changes to a scenario's text that a visitor makes without the editor.

import {
  actionOf,
  isHeading,
  proseLine,
  reworded,
  type Statement,
  statementOf,
  statementsOf,
  without,
} from "../engine/statements";
import type { Trace } from "./trace";

/** Joins statements such as `deliver accept #1 P1 -> A1` that share their sender or receiver. */
export function joinDeliveries(statements: string[]): string[] {
  const joined: { verb: string; from: string; to: string }[] = [];
  for (const statement of statements) {
    const { words } = statementOf(statement);
    const [from = "", , to = ""] = words.slice(-3);
    const verb = words.slice(0, -3).join(" ");
    const last = joined.at(-1);
    if (last?.verb === verb && last.from === from && !last.to.split(" ").includes(to))
      last.to += ` ${to}`;
    else if (last?.verb === verb && last.to === to && !last.from.split(" ").includes(from))
      last.from += ` ${from}`;
    else joined.push({ verb, from, to });
  }
  return joined.map(({ verb, from, to }) => `${verb} ${from} -> ${to}`);
}

/** Replaces each character that the language forbids by a space, unless it is one of `kept`. */
function withoutControls(text: string, kept: string): string {
  const controls = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;
  return text.replace(controls, (control) => (kept.includes(control) ? control : " "));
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
  const heading = [];
  if (title.trim()) heading.push(proseLine("title", withoutControls(title, "\t")));
  if (about.trim()) heading.push(proseLine("about", withoutControls(about, "\t\n")));
  const rest = statementsOf(text).filter(
    (s) => !isHeading(s) || (s.case >= 0 && s.case !== chosen),
  );
  // The line with the language's version must stay first.
  const at = rest.findIndex((s) => s.keyword === "synod") + 1;
  return rest
    .map((s) => s.source)
    .toSpliced(at, 0, ...heading)
    .join("\n");
}

/** Returns a scenario with the same nodes and rules, in which nothing has happened yet. */
export function withoutSteps(text: string): string {
  return `${without(text, (s) => s.kind !== "setup" || isHeading(s) || s.keyword === "cites")}\n`;
}

/**
 * Turns the `at event` lines of a run by hand into plain steps, at the places where they ran. Other
 * settings give the events other numbers, so those lines would otherwise run at the wrong moment.
 */
export function withActionsInPlace(text: string, trace: Trace): string {
  const lines = statementsOf(text);
  const isAction = (n: number) => lines[n]?.when === "event";
  const ran = new Set<number>();
  for (let i = 0; i < trace.count; i++) if (trace.line(i)) ran.add(trace.line(i) - 1);
  const order = [...lines.keys()].filter((n) => !isAction(n));
  let previous = -1;
  for (const n of ran) {
    if (isAction(n)) order.splice(order.indexOf(previous) + 1, 0, n);
    previous = n;
  }
  const inPlace = (s: Statement) => (s.when === "event" ? reworded(s, [actionOf(s)]) : s.source);
  return order.map((n) => inPlace(lines[n]!)).join("\n");
}
