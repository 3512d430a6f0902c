import assert from "node:assert/strict";
import { test } from "node:test";
import { wrap } from "../../src/export/wrap";

const atMost = (length: number) => (line: string) => [...line].length <= length;

test("a caption breaks between words", () => {
  assert.deepEqual(wrap(" one two  three ", atMost(7)), ["one two", "three"]);
  assert.deepEqual(wrap("", atMost(7)), []);
});

test("a caption without spaces fills its lines and gains no spaces", () => {
  assert.deepEqual(wrap("値が選ばれ、全員が学ぶ", atMost(5)), ["値が選ば", "れ、全員が", "学ぶ"]);
  assert.deepEqual(wrap("x".repeat(70), atMost(65)), ["x".repeat(65), "xxxxx"]);
});

test("an accent stays on the line of its letter", () => {
  assert.deepEqual(wrap("abe\u0301c", atMost(3)), ["ab", "e\u0301c"]);
});
