import assert from "node:assert/strict";
import { test } from "node:test";
import type { OptionTable, Verdict } from "../../src/engine/abi";
import { Kind } from "../../src/engine/core.gen";
import { caseOf, knownMistake } from "../../src/model/mistakes";
import { type Options, readSettings, searchScenario } from "../../src/model/settings";
import { core, library, runText } from "./library";

/** The options of `textbook` that the library presents as correct variants. */
const VARIANTS = [
  "numbers=counter",
  "answer=at-least",
  "answer-against=accepted",
  "accept=equal",
  "keep=highest",
];

/** The mistakes whose scenarios get the same rule from another option or protocol. */
const SPELLED_DIFFERENTLY = /^(raises=no|accept=any|adopt=any|report=no|disk=)/;

function formSearch(options: Options): string {
  const sizes = { acceptors: 3, promises: 2, votes: 2 };
  return searchScenario({ protocol: "textbook", options, proposers: 2, sizes });
}

function mistakeOf(options: Options): ReturnType<typeof knownMistake> {
  return knownMistake(options, runText(formSearch(options)).describe.mistake);
}

test("every option in the table is a correct variant, or leads to a run that goes wrong", () => {
  core.call("options");
  const { textbook, paxos } = core.json() as OptionTable;
  const correct = paxos!.flatMap(({ name, values }) => values.map((v) => `${name}=${v}`));
  for (const { name, values } of textbook!)
    for (const value of values.filter((v) => !/N|RANGE/.test(v))) {
      const option = `${name}=${value}`;
      const mistake = mistakeOf({ [name]: value });
      const isCorrect = value === values[0] || [...correct, ...VARIANTS].includes(option);
      const advice = `list ${option} in core/protocols/mistakes.go, or among this test's VARIANTS`;
      assert.equal(!mistake, isCorrect, advice);
      if (!mistake) continue;
      const { text } = library.find((e) => e.id === mistake.scenario)!;
      const { options } = readSettings({ text, case: caseOf(mistake, text), control: -1 });
      assert.ok(options[name] === value || SPELLED_DIFFERENTLY.test(option), option);
      const { trace, verdict } = runText(text, caseOf(mistake, text));
      assert.ok(verdict.passed, option);
      const kinds = Array.from({ length: trace.count }, (_, i) => trace.kind(i));
      if (mistake.stalls) assert.ok(!kinds.includes(Kind.Chosen), option);
      // No property covers a false report of failure, so B-22 shows it by its expectations.
      else assert.ok(kinds.includes(Kind.Violation) || mistake.scenario === "B-22", option);
    }
});

test("other options can make or repair a mistake", () => {
  assert.equal(mistakeOf({ accept: "literal", keep: "highest" }), undefined);
  assert.equal(mistakeOf({ disk: "n_h,n_a,v_a" }), undefined);
  assert.equal(mistakeOf({ answer: "at-least", numbers: "counter" })?.scenario, "B-18");
  assert.equal(mistakeOf({ answer: "at-least", disk: "n_h,n_a,v_a" })?.scenario, "L-17");
  assert.equal(mistakeOf({ answer: "at-least", disk: "n_h,n_a,v_a,n" }), undefined);
  assert.equal(mistakeOf({ answer: "once", adopt: "lowest" })?.scenario, "L-04");
});

test("the form's search never passes an unsafe option", () => {
  core.call("options");
  const { textbook } = core.json() as OptionTable;
  for (const { name, values } of textbook!)
    for (const value of values.map((v) => v.replace("RANGE", "5ms").replace("N", "1"))) {
      // A single acceptor hides most mistakes, and keeps the search short.
      const acceptors = name.endsWith("quorum") ? 3 : 1;
      const sizes = { acceptors, promises: 1, votes: 1 };
      const options = { [name]: value };
      if (!runText(formSearch(options)).describe.mistake) continue;
      const text = searchScenario({ protocol: "textbook", options, proposers: 2, sizes });
      assert.equal(core.call("open", core.input(text), 0, 0), 1, core.out());
      // A few full searches would take minutes, and a stopped one must not pass either.
      for (let turn = 0; core.call("advance", 100) === 0; turn++)
        if (turn === 3) core.call("stopsearches");
      core.call("verdict");
      const { passed, explorations } = core.json() as Verdict;
      const { safe, violation, unknown } = explorations[0]!;
      assert.ok(!passed && !safe && (violation || unknown), text);
    }
});

test("the form's search has the proposers on screen", () => {
  for (const names of ["P1", "P1 P2", "P1 P2 P3"]) {
    const text = `protocol paxos\nproposers ${names}\nacceptors A1\n`;
    const search = searchScenario(readSettings({ text, case: 0, control: -1 }));
    assert.ok(search.includes(`\nproposers ${names}\n`), search);
  }
});
