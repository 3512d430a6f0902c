// Only the core parses a scenario. These tests look for code that reads one by itself.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { FIRST_WORDS } from "../../src/engine/core.gen";

const VERBS = ["sends", "proposes", "leads", "suspects", "breaks", "clock"];
const KEYWORD = `(?:${[...FIRST_WORDS, ...VERBS].join("|")})`;

const REGEX_LITERAL = /(?<=^|[\s([,=!])\/(?![/*])(?:\\.|\[[^\]]*\]|[^/\\])+\/(?=[a-z]*[.,;)\]])/g;
/** Matches a keyword, or a group that has one, with something after it that ends a word. */
const KEYWORD_IN_REGEX = new RegExp(
  String.raw`(?:[/^(|: *]|\\[bn])${KEYWORD}(?:\|[\w-]+)*[()]*(?: |\\[bs]|\[ =)|\^${KEYWORD}/`,
);
/** Matches a search for a keyword with a space after it. */
const SEARCH = new RegExp(
  String.raw`\.(?:(?:starts|ends)With|includes|(?:lastI|i)ndexOf|split)\(["\`](?:\\n| )?${KEYWORD} `,
);

const readsScenario = (line: string): boolean =>
  SEARCH.test(line) || (line.match(REGEX_LITERAL) ?? []).some((r) => KEYWORD_IN_REGEX.test(r));

/** The files that may have such a pattern, and why. */
const EXEMPT: Record<string, string> = {
  "editor/file-drop.ts": "a file can be dropped before the core has loaded",
  "editor/highlight.ts": "the editor colors its text before the core has loaded",
  "engine/pasted-text.ts": "links and stored texts are read before the core has loaded",
  "engine/text-version.ts": "links and stored texts are read before the core has loaded",
  "learn/levels.ts": "the levels are listed before the core has loaded",
};

/** The files that show a title or the like before the core has loaded, and so may use prose.ts. */
const EARLY = [
  "learn/exercises.ts",
  "learn/levels.ts",
  "learn/library-search.ts",
  "shell/account.ts",
  "shell/heading.ts",
  "shell/my-runs.ts",
  "state/lesson-variation.ts",
  "state/origin.ts",
  "workbench.ts",
];

const sources = readdirSync("src", { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".ts"))
  .sort((a, b) => a.localeCompare(b))
  .map((name) => ({ name, code: readFileSync(`src/${name}`, "utf8") }));

test("the usual ways of reading a scenario are recognized", () => {
  for (const line of [
    "const claims = /^expect /m.test(text);",
    "  /^(#|title|about)([ =]|$)/,",
    String.raw`return !/\bdisk[ =]/.test(text);`,
    '  [/ sends put/, "sent a write"],',
    'line.startsWith("at event ")',
    String.raw`text.split("\ncase ")`,
    'move.includes(" suspects ")',
  ])
    assert.ok(readsScenario(line), line);
});

test("the page has no patterns of its own for the scenario language", () => {
  const found = sources
    .filter(({ name }) => !EXEMPT[name])
    .flatMap(({ name, code }) =>
      code
        .split("\n")
        .flatMap((line, i) => (readsScenario(line) ? `${name}:${i + 1}: ${line.trim()}` : [])),
    );
  assert.deepEqual(found, [], "use engine/statements.ts instead");
});

test("only the views that precede the core read a scenario without it", () => {
  const readers = sources.filter(({ code }) => code.includes('/prose";')).map(({ name }) => name);
  const others = readers.filter((name) => !EARLY.includes(name));
  assert.deepEqual(others, [], "use engine/statements.ts instead of model/prose.ts");
});
