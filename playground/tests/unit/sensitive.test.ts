import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { sensitiveNotice } from "../../src/model/sensitive";

interface Example {
  note?: string;
  value?: string;
  holds?: string;
}

const EXAMPLES = "../native/synod/internal/cli/testdata/sensitive.json";

function noticeOf({ note = "", value = "" }: Example): string {
  return sensitiveNotice({ count: 1, note: () => note, value: () => value });
}

test("the page warns of the same contents of a trace as the commands", () => {
  for (const example of JSON.parse(readFileSync(EXAMPLES, "utf8")) as Example[])
    assert.equal(/holds (.*), so/.exec(noticeOf(example))?.[1], example.holds, example.note);
});

test("an address is found after a huge word", () => {
  assert.match(noticeOf({ note: `${"a".repeat(500_000)} 10.0.0.1` }), /addresses/);
});
