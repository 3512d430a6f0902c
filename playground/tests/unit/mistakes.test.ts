import assert from "node:assert/strict";
import { test } from "node:test";
import type { OptionTable } from "../../src/engine/abi";
import { Kind } from "../../src/engine/core.gen";
import { worstViolation } from "../../src/model/failure";
import { knownMistake } from "../../src/model/mistakes";
import { readSettings } from "../../src/model/settings";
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

test("every option in the table is a correct variant, or leads to a run that goes wrong", () => {
  core.call("options");
  const { textbook, paxos } = core.json() as OptionTable;
  const correct = paxos!.flatMap(({ name, values }) => values.map((v) => `${name}=${v}`));
  for (const { name, values } of textbook!)
    for (const value of values.filter((v) => v !== "N")) {
      const option = `${name}=${value}`;
      const mistake = knownMistake({ [name]: value });
      const isCorrect = value === values[0] || [...correct, ...VARIANTS].includes(option);
      const advice = `list ${option} in src/model/mistakes.ts, or among this test's VARIANTS`;
      assert.equal(!mistake, isCorrect, advice);
      if (!mistake) continue;
      const { text } = library.find((e) => e.id === mistake.id)!;
      const { options } = readSettings({ text, case: mistake.case ?? 0, control: -1 });
      assert.ok(options[name] === value || SPELLED_DIFFERENTLY.test(option), option);
      const { trace, verdict } = runText(text, mistake.case);
      assert.ok(verdict.passed, option);
      const kinds = Array.from({ length: trace.count }, (_, i) => trace.kind(i));
      if (mistake.stalls) assert.ok(!kinds.includes(Kind.Chosen), option);
      // No property covers a false report of failure, so B-22 shows it by its expectations.
      else assert.ok(worstViolation(trace) >= 0 || mistake.id === "B-22", option);
    }
});

test("other options can make or repair a mistake", () => {
  assert.equal(knownMistake({ accept: "literal", keep: "highest" }), undefined);
  assert.equal(knownMistake({ disk: "n_h,n_a,v_a" }), undefined);
  assert.equal(knownMistake({ answer: "at-least", numbers: "counter" })?.id, "B-18");
  assert.equal(knownMistake({ answer: "at-least", disk: "n_h,n_a,v_a" })?.id, "L-17");
  assert.equal(knownMistake({ answer: "at-least", disk: "n_h,n_a,v_a,n" }), undefined);
  assert.equal(knownMistake({ answer: "once", adopt: "lowest" })?.id, "L-04");
});
