import assert from "node:assert/strict";
import { test } from "node:test";
import { statementOf } from "../../src/engine/statements";
import {
  isSearchScenario,
  quorumOptions,
  readSettings,
  repaired,
  searchScenario,
  withAcceptor,
  withOptions,
  withoutDescription,
} from "../../src/model/settings";
import "./library";

const table = { paxos: [{ name: "refuse", values: ["silent", "nack"], doc: "" }] };
const shown = (text: string, chosen = 0, control = -1) => ({ text, case: chosen, control });

test("the sizes are those of the case and the variant that are shown", () => {
  const text =
    "protocol paxos\nservers S01..S05\ncase a\ncontrol textbook quorum=2\n" +
    "case b\nservers A B\ncontrol paxos\ncontrol textbook prepare-quorum=1\n";
  const sizes = (c: number, control: number) =>
    Object.values(readSettings(shown(text, c, control)).sizes!);
  assert.deepEqual(sizes(0, -1), [5, 3, 3]);
  assert.deepEqual(sizes(0, 0), [5, 2, 2]);
  assert.deepEqual(sizes(1, 1), [2, 1, 2]);
  assert.equal(
    withOptions(shown(text, 1, 0), { refuse: "nack" }, table),
    text.replace("control paxos", "control paxos refuse=nack"),
  );
});

test("other protocols, and sizes that depend on a variable, have no sizes", () => {
  for (const text of [
    "protocol multi-paxos\nservers S1",
    "protocol paxos\nacceptors A1..A$n",
    "protocol textbook quorum=$q\nacceptors A1",
    "",
  ])
    assert.equal(readSettings(shown(text)).sizes, undefined);
});

test("every pair of quorum sizes is read back as it was written", () => {
  const start = shown("protocol paxos # mine\nacceptors A1..A4");
  for (const promises of [1, 2, 3, 4])
    for (const votes of [1, 2, 3, 4]) {
      const sizes = { acceptors: 4, promises, votes };
      const text = withOptions(start, quorumOptions(sizes), table);
      const settings = readSettings(shown(text));
      assert.deepEqual(settings.sizes, sizes);
      assert.equal(settings.protocol, promises === 3 && votes === 3 ? "paxos" : "textbook");
      assert.match(text, / # mine\n/);
      assert.ok(isSearchScenario(shown(searchScenario(settings))));
    }
});

test("a quorum shrinks only if there are too few acceptors for it", () => {
  const text = "protocol textbook prepare-quorum=3 quorum=1\nacceptors A1..A3";
  assert.deepEqual(withAcceptor(shown(text), -1, table), {
    text: "protocol textbook prepare-quorum=2 quorum=1\nacceptors A1 A2",
    removed: "A3",
  });
});

test("a rejected line keeps as much of its meaning as possible", () => {
  for (const [line, better] of [
    ["lose accept #2 P1 -> A2 A3 # both", "lose accept #2 P1 -> A2 # both"],
    ["deliver promise A3 -> P1", "# deliver promise A3 -> P1"],
    ["expect A2 A3 executed m1", "# expect A2 A3 executed m1"],
    ["at event 7 deliver accept", "at event 7 try deliver accept"],
    ["at 5ms try crash A9", "# at 5ms try crash A9"],
    ["when chosen red crash A1", "when chosen red try crash A1"],
    ["cut P1 -> A1..A3", "cut P1 -> A1 A2"],
    ["link P1 -> A2 A3 loss 5%", "link P1 -> A2 loss 5%"],
    ["protocol textbook quorum=9", undefined],
    ["# a comment", undefined],
  ] as const)
    assert.equal(repaired(statementOf(line), "A3"), better);
});

test("only the library's own description is removed", () => {
  const original = 'title Old\nabout Three nodes.\nheal\nnote "Two agree."\nexpect agree\n';
  assert.equal(
    withoutDescription(`${original}expect valid\n`, original),
    "title The same steps, with other settings\nheal\nexpect valid\n",
  );
});

test("a description that is also a pause stays", () => {
  const text = "at 5ms expect quiet\nwhen A1 is down open here\nheal\n";
  assert.equal(withoutDescription(text, text), text);
});

test("settings are not searched if a variable hides an option", () => {
  const text = "each option in adopt=none adopt=lowest\nprotocol textbook $option\nacceptors A1";
  assert.equal(readSettings(shown(text)).sizes, undefined);
});
