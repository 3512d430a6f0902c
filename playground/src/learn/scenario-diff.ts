// Summarizes how the user has changed a library scenario.

import { html, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { edited, hasParser, isHeading, type Statement } from "../engine/statements";
import { linesOf, originOf } from "../state/origin";
import type { Entry } from "../state/store";
import { entryButton } from "./related";

/** A library scenario, and a description of how an edited text differs from it. */
export interface Changed {
  from: Entry;
  /** The description, as pieces of prose and quoted scenario lines. */
  summary: (string | { line: string })[];
}

/** The most added or removed lines that the description quotes. */
const MAX_QUOTED_LINES = 3;

let known: { from: Entry; text: string; summary: Changed["summary"] } | undefined;

/** Returns the library scenario that a text was edited from and the changes, or else undefined. */
export function changedFrom(library: Entry[], text: string): Changed | undefined {
  const from = originOf(library, text);
  if (!from?.text || !hasParser()) return undefined;
  if (known?.text !== text || known.from !== from)
    known = { from, text, summary: summarize(from.text, text) };
  return known;
}

/**
 * Drops the title and the descriptions, which do not affect the run. A link from an earlier release
 * may word them differently, and should not look as if someone had changed its steps.
 */
function withoutProse(text: string): string[] {
  const shortened = (s: Statement) => (s.kind === "case" ? `case ${s.args[0]}` : undefined);
  return linesOf(edited(text, (s) => (isHeading(s) ? [] : shortened(s))));
}

function summarize(before: string, after: string): Changed["summary"] {
  const { added, removed } = compare(withoutProse(before), withoutProse(after));
  if (!added.length && !removed.length) return [", with different wording or layout"];
  if (added.length === removed.length && added.length === 1)
    return [", with ", { line: added[0]! }, " instead of ", { line: removed[0]! }];
  const more = added.length ? [`, with ${count(added)} added`, ...quoteLines(added)] : [];
  const less = removed.length ? [`, with ${count(removed)} removed`, ...quoteLines(removed)] : [];
  return [...more, ...less];
}

function count(lines: string[]): string {
  return lines.length === 1 ? "one line" : `${lines.length} lines`;
}

function quoteLines(lines: string[]): Changed["summary"] {
  if (lines.length > MAX_QUOTED_LINES) return [];
  return lines.flatMap((line, i) => [i ? ", " : ": ", { line }]);
}

/** Returns the added and removed lines, using the longest common subsequence of the two texts. */
export function compare(
  before: string[],
  after: string[],
): { added: string[]; removed: string[] } {
  let start = 0;
  while (start < before.length && before[start] === after[start]) start++;
  let end = 0;
  while (
    end < Math.min(before.length, after.length) - start &&
    before[before.length - 1 - end] === after[after.length - 1 - end]
  )
    end++;
  const old = before.slice(start, before.length - end);
  const now = after.slice(start, after.length - end);
  // longest[i][j] is the length of the longest common subsequence of old[i:] and now[j:].
  const longest = old.map(() => new Uint32Array(now.length + 1));
  longest.push(new Uint32Array(now.length + 1));
  for (let i = old.length - 1; i >= 0; i--)
    for (let j = now.length - 1; j >= 0; j--)
      longest[i]![j] =
        old[i] === now[j]
          ? longest[i + 1]![j + 1]! + 1
          : Math.max(longest[i + 1]![j]!, longest[i]![j + 1]!);
  const added: string[] = [];
  const removed: string[] = [];
  let i = 0;
  let j = 0;
  while (i < old.length || j < now.length) {
    if (i < old.length && old[i] === now[j]) [i, j] = [i + 1, j + 1];
    else if (j < now.length && (i === old.length || longest[i]![j + 1]! >= longest[i + 1]![j]!))
      added.push(now[j++]!);
    else removed.push(old[i++]!);
  }
  return { added, removed };
}

/** Says which library scenario the open text was edited from, and what changed. */
export function origin(app: App): TemplateResult | undefined {
  const changed = changedFrom(app.store.state.library, app.run.state.text);
  if (!changed) return undefined;
  // No space may come between the id and the comma after it.
  return html`<span
    >Based on
    ${entryButton(app, changed.from)}${changed.summary.map((part) =>
      typeof part === "string" ? part : html`<code>${part.line}</code>`,
    )}.</span
  >`;
}
