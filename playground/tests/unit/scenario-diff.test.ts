import assert from "node:assert/strict";
import { test } from "node:test";
import { changedFrom } from "../../src/learn/scenario-diff";
import type { Entry } from "../../src/state/store";
import "./library";

const duel = "title A duel\nprotocol paxos\nproposers P1 P2\nacceptors A1 A2 A3\nuntil 1s\n";
const wall = "title A wall\nprotocol two-servers\nservers S1 S2\npartition S1 | S2\n";
const library = [
  { id: "L-08", title: "A duel", text: duel },
  { id: "M-01", title: "A wall", text: wall },
] as Entry[];

/** Returns the description of the changes as the page shows it. */
function summary(text: string): string {
  const changed = changedFrom(library, text);
  if (!changed) return "";
  const parts = changed.summary.map((part) =>
    typeof part === "string" ? part : `\`${part.line}\``,
  );
  return changed.from.id + parts.join("");
}

test("the summary of an edited scenario describes the changes", () => {
  const cases: [string, string][] = [
    [`${duel}at event 8 crash A1\n`, "L-08, with one line added: `at event 8 crash A1`"],
    [`${duel}crash A1\nrestart A1\n`, "L-08, with 2 lines added: `crash A1`, `restart A1`"],
    [`${duel}${"crash A1\n".repeat(4)}`, "L-08, with 4 lines added"],
    [duel.replace("until 1s\n", ""), "L-08, with one line removed: `until 1s`"],
    [duel.replace("1s", "2s"), "L-08, with `until 2s` instead of `until 1s`"],
    [duel.replace("A duel", "Mine"), "L-08, with different wording or layout"],
    [duel.replace("until 1s", "  until   1s\n"), "L-08, with different wording or layout"],
    [
      `${duel.replace("until 1s\n", "")}a\nb\n`,
      "L-08, with 2 lines added: `a`, `b`, with one line removed: `until 1s`",
    ],
  ];
  for (const [text, what] of cases) assert.equal(summary(text), what);
});

test("a link from a release that worded the scenario differently shows no changed steps", () => {
  const steps = `${duel}crash A1\nrestart A1\ncrash A2\nrestart A2\n`;
  const now = [{ id: "L-08", title: "A duel", text: `${steps}about New.\ncase one new\n` }];
  const old = `${steps.replace("A duel", "Old")}about Old.\ncase one old\n`;
  assert.deepEqual(changedFrom(now as Entry[], old)?.summary, [
    ", with different wording or layout",
  ]);
});

test("an unrelated text is not attributed to a library scenario", () => {
  assert.equal(summary("title Mine\nprotocol paxos\nservers S1 S2\nrun\n"), "");
  assert.equal(summary(""), "");
});

test("a scenario with 3000 added lines can be compared", () => {
  const lines = Array.from({ length: 3000 }, (_, i) => `note "${i}"`).join("\n");
  assert.match(summary(`${duel}${lines}`), /^L-08, with 3000 lines added$/);
});
