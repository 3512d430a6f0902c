import assert from "node:assert/strict";
import { test } from "node:test";
import type { OptionTable } from "../../src/engine/abi";
import {
  changeSentences,
  RULE_CHANGES,
  type RuleChange,
  unlistedChanges,
} from "../../src/model/rule-changes";
import type { Options } from "../../src/model/settings";
import { core, runText } from "./library";

const all = RULE_CHANGES.flatMap(([, changes]) => changes);

function toggle(options: Options, change: RuleChange, made: boolean): Options {
  const entries = Object.entries({ ...options, ...change.toggled(options, made) });
  return Object.fromEntries(entries.filter(([, value]) => value));
}

const named = (words: string) => all.find((change) => change.text.includes(words))!;

test("each listed change is in plain words, runs in the core, and can be undone", () => {
  for (const change of all) {
    assert.doesNotMatch(change.text, /=|_|mistake/);
    assert.ok(!change.isMade({}), change.text);
    const options = toggle({}, change, true);
    assert.ok(change.isMade(options), change.text);
    assert.ok(!change.isMade(toggle(options, change, false)), change.text);
    const sentences = Object.entries(options).flatMap((option) => changeSentences(...option));
    assert.ok(sentences.includes(`${change.text}.`), change.text);
    const words = Object.entries(options).map((option) => option.join("="));
    runText(`protocol textbook ${words.join(" ")}\nproposers P1\nacceptors A1\n`);
  }
});

test("the changes about restarts combine with each other and with the rest", () => {
  let options = toggle({ answer: "at-least" }, named("forgets its ballot"), true);
  assert.deepEqual(options, { answer: "at-least", disk: "n_h,n_a,v_a" });
  options = toggle(options, named("forgets its promise"), true);
  assert.equal(options.disk, "n_a,v_a");
  assert.equal(toggle(options, named("forgets its vote"), true).disk, "none");
  assert.equal(toggle({ disk: "none" }, named("forgets its vote"), false).disk, "n_a,v_a");
});

test("every option of a link is shown, in the list or below it", () => {
  core.call("options");
  for (const { name, values } of (core.json() as OptionTable).textbook!) {
    if (name.endsWith("quorum")) continue; // the steppers show them
    for (const value of values.slice(1)) {
      const options = { [name]: value };
      const isListed = all.some((change) => change.isMade(options));
      assert.equal(unlistedChanges(options).length, isListed ? 0 : 1, `${name}=${value}`);
    }
  }
});
