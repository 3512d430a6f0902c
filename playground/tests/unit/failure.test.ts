import assert from "node:assert/strict";
import { test } from "node:test";
import {
  describedFailure,
  FAILURE_TITLE,
  fatalEnd,
  findingOf,
  isFromSearch,
  quorumFlaw,
  VARIED_FAILURE_TITLE,
  withoutFinding,
} from "../../src/model/failure";
import "./library";

test("quorums are blamed only if they need not overlap", () => {
  assert.equal(quorumFlaw({ acceptors: 4, promises: 3, votes: 2 }), "");
  assert.match(
    quorumFlaw({ acceptors: 5, promises: 2, votes: 3 }),
    /2 \+ 3 is not more than 5, .* the 3 acceptors that chose/,
  );
  assert.match(quorumFlaw({ acceptors: 3, promises: 1, votes: 1 }), /the acceptor that chose/);
});

test("the end of a run is explained without the name of its property", () => {
  for (const property of ["chosen-once", "safe-proposal", "unique"])
    assert.doesNotMatch(fatalEnd(property, undefined), new RegExp(`${property}|undefined`));
  assert.match(fatalEnd("unique", "each ballot has one proposal"), /: each ballot has one/);
});

test("a failing run keeps its steps and gets a plain description", () => {
  assert.equal(
    describedFailure("title The shortest way\nabout Found by\nprotocol paxos\n", "Because."),
    `title ${FAILURE_TITLE}\nabout Because.\nprotocol paxos\n`,
  );
});

test("a change removes the search's claims, and keeps the user's lines", () => {
  const found = "P1 proposes tea\nopen here\nexpect breaks chosen-once\n";
  const own = "about My own note.\nexpect chosen tea\n";
  for (const explanation of [
    "",
    quorumFlaw({ acceptors: 4, promises: 2, votes: 2 }),
    fatalEnd("chosen-once", undefined),
    fatalEnd("safe-proposal", undefined),
    fatalEnd("agree", undefined),
    fatalEnd("agree", "all learners learn the same value"),
  ]) {
    assert.equal(
      withoutFinding(describedFailure(found, explanation) + own),
      `title ${VARIED_FAILURE_TITLE}\nP1 proposes tea\n${own}`,
    );
    const extended = describedFailure(found, `${explanation} Look at A2.`);
    assert.match(withoutFinding(extended), /Look at A2/);
  }
});

test("the finding of a search for a state includes that state", () => {
  const finding = ["about Found by the search: explore", "open here", "expect chosen tea"];
  for (const way of ["The shortest way", "A short way"]) {
    const title = `title ${way} to chosen tea: 7 actions`;
    const text = [title, ...finding, "expect valid", "note Mine."].join("\n");
    assert.ok(isFromSearch(text));
    assert.deepEqual(findingOf(text), finding);
  }
});
