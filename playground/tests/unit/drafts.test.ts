import assert from "node:assert/strict";
import { test } from "node:test";
import { Drafts } from "../../src/state/drafts";
import { memory } from "./storage";

const over = (storage: Storage) => new Drafts(() => storage);
const texts = (drafts: Drafts) => new Set(drafts.list().map((draft) => draft.text));

test("version 1 of the format stays readable", () => {
  const drafts = over(memory({ "synod.draft.1.5.a": "## Mine", other: "x" }));
  assert.deepEqual(drafts.list(), [{ id: "synod.draft.1.5.a", text: "## Mine" }]);
});

test("starting a new lesson draft keeps the previous draft", () => {
  const storage = memory();
  const drafts = over(storage);
  drafts.save(drafts.open("template"), "mine");
  drafts.open("template");
  drafts.open("mine");
  assert.equal(drafts.list().length, 2);
  assert.equal(over(storage).last()?.text, "mine");
});

test("two tabs cannot overwrite or delete each other's edits", () => {
  const storage = memory();
  const [one, two] = [over(storage), over(storage)];
  const draft = one.open("start");
  one.save(draft, "first tab");
  two.save(draft, "second tab");
  two.remove(draft);
  assert.deepEqual(texts(one), new Set(["first tab", "second tab"]));
});

test("a full storage is reported, and the tab keeps the text", () => {
  const storage = memory();
  const { setItem } = storage;
  const drafts = over(storage);
  let draft = drafts.open("start");
  storage.setItem = () => assert.fail("the quota is exceeded");
  draft = drafts.save(draft, "longer");
  assert.equal(drafts.allSaved, false);
  assert.deepEqual(texts(drafts), new Set(["longer"]));
  storage.setItem = setItem;
  drafts.save(draft, "longest");
  assert.equal(drafts.allSaved, true);
  assert.deepEqual(texts(over(storage)), new Set(["longest"]));
});
