import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { copyOfPage } from "../../src/editor/lesson-copy";
import type { Page, ParsedLesson } from "../../src/state/course";
import { core } from "./library";

function pagesOf(text: string): Page[] {
  core.call("lesson", core.input(text), 0);
  const { path, errors } = core.json() as ParsedLesson;
  assert.deepEqual(errors, []);
  return path!.pages;
}

test("a copy of a course page has the same content, and the rules taught so far", () => {
  const files = readdirSync("lessons").filter((name) => /^\d/.test(name));
  assert.ok(files.length > 0);
  for (const file of files) {
    const text = readFileSync(`lessons/${file}`, "utf8");
    let taught = 0;
    for (const [i, page] of pagesOf(text).entries()) {
      const copy = pagesOf(copyOfPage(text, i))[0]!;
      const ignored = { name: "", numbers: [], rules: [] };
      assert.deepEqual({ ...copy, ...ignored }, { ...page, ...ignored });
      taught += page.rules?.length ?? 0;
      if (page.show?.includes("algorithm")) assert.equal(copy.rules?.length ?? 0, taught);
    }
  }
});
