import assert from "node:assert/strict";
import { test } from "node:test";
import { plainViolation } from "../../src/model/violations";
import { library, runText } from "./library";

test("every violation in the library is reworded, and keeps its names and numbers", () => {
  const seen = new Set<string>();
  for (const { id, text } of library.filter((e) => /^expect .*(violation|breaks)/m.test(e.text)))
    for (const { name, status, detail = "" } of runText(text).verdict.checks) {
      if (status !== "breaks" || name === "invariants") continue;
      const plain = plainViolation(name, detail);
      assert.notEqual(plain, detail, id);
      for (const word of detail.match(/\w*\d/g) ?? []) assert.ok(plain.includes(word), plain);
      seen.add(name);
    }
  assert.ok(seen.size >= 14, [...seen].join());
});

test("a reworded violation labels its slots, views and numbered nodes", () => {
  assert.equal(
    plainViolation("agree", "1 has {1,{1,2}}, 3 has {1,{3}} for view 1"),
    "node 1 decided on {1,{1,2}} for view 1, but node 3 decided on {1,{3}}",
  );
  assert.equal(
    plainViolation("chosen-once", "7 was chosen under number 1, then b under number 2 in slot 3"),
    "two values were chosen in slot 3: 7 in ballot 1, and then b in ballot 2",
  );
});

test("rewording a violation preserves a quoted value, whatever it contains", () => {
  const pieces = ["", ", S9 has ", " for slot 1", "$1", "$&", '\\"', "\\\\", "TEXT", "é"];
  for (const value of pieces.flatMap((a) => pieces.map((b) => `"${a}${b}"`)))
    assert.equal(
      plainViolation("agree", `S1 has ${value}, S2 has ${value}`),
      `S1 decided on ${value}, but S2 decided on ${value}`,
    );
});

test("an unknown explanation is shown as it is", () => {
  for (const property of ["agree", "new", "constructor", "__proto__"])
    assert.equal(plainViolation(property, 'something "else'), 'something "else');
});
