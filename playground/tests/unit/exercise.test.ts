import assert from "node:assert/strict";
import { test } from "node:test";
import { hasAnswer, partsOf, withAnswer } from "../../src/model/answer";
import { failuresIn } from "../../src/model/file-failures";
import { goalInWords } from "../../src/model/goals";
import { core, runText } from "./library";

const SETTINGS = "title A task\nprotocol paxos\nproposers P1\nacceptors A1\nschedule by-hand\n";

test("an answer goes between the opening steps and the goals, and can be taken out again", () => {
  const steps = ["P1 proposes tea", "deliver prepare #1 P1 -> A1"];
  for (const opening of ["", "crash A1\nexpect A1 is down\n# It returns.\nrestart A1\n"])
    for (const goals of ["expect A1 promised 1\n", "until 1s\n# Easy.\nexpect A1 promised 1\n"]) {
      const task = SETTINGS + opening + goals;
      core.call("format", core.input(withAnswer(task, steps)));
      const answer = core.out();
      assert.deepEqual([hasAnswer(task), hasAnswer(answer)], [false, true]);
      assert.deepEqual(
        [runText(task).verdict.passed, runText(answer).verdict.passed],
        [false, true],
      );
      assert.deepEqual(partsOf(answer).answer, steps);

      const restarted = runText(withAnswer(answer, [])).verdict;
      assert.equal(restarted.trace_hash, runText(task).verdict.trace_hash);
      assert.equal(restarted.passed, false);
    }
});

test("a goal is put into words only if they say the same", () => {
  for (const [goal, words] of Object.entries({
    "chosen tea": "tea is chosen",
    "not A1 accepted tea": "A1 never accepts tea",
    "A1.accepted_value = $&": "A1's last vote is for $&",
    "A1 accepted tea before chosen milk": "A1 accepts tea before milk is chosen",
    "not A3 received prepare": "A3 never receives a prepare",
    "not A1 received accept from P2": "A1 never receives an accept from P2",
    "P2 received promise from A3 before P2 sent accept":
      "P2 receives a promise from A3 before P2 sends an accept",
    "not A1 received accept from P1 P2": "",
    "not A1 accepted tea before chosen milk": "",
    "A1.accepted_value != tea": "",
    "A1.accepted_value = nil": "",
    "*.accepted_value = tea": "",
    "by 5ms chosen tea": "",
    "chosen tea at 2": "",
  }))
    assert.equal(goalInWords(`expect ${goal}`, true), words);
  assert.equal(goalInWords("expect S1.value = 3", false), "");
});

test("a scenario has failures to list exactly if the command fails it", () => {
  const run = "protocol textbook\nproposers P1 P2\nacceptors A1 A2 A3\nP1 proposes tea\n";
  const second = "at 1s P2 proposes milk\n";
  for (const rest of [
    "case a\ncase b\nexpect chosen tea",
    "case a\ncase b\nexpect chosen milk",
    "case a\ncase b\nrestart A1 from backup",
    `${second}case a\ncase b\nprotocol textbook adopt=none`,
    `${second}control textbook adopt=none`,
    `${second}control textbook adopt=none\nexpect breaks chosen-once`,
    "each seed in 1..2\nexpect in no run chosen milk",
    "each seed in 1..2\nexpect in no run chosen tea",
  ]) {
    core.call("runfile", core.input(run + rest));
    const verdict = core.json() as { passed?: boolean; cases?: [] };
    assert.equal(failuresIn(verdict).length === 0, verdict.passed === true, rest);
  }
});
