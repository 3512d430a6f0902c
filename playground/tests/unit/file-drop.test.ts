import assert from "node:assert/strict";
import { test } from "node:test";
import { isScenario, isTrace } from "../../src/editor/file-drop";

const scenario = "title Grüße\nprotocol paxos\n";

test("the type of a file is detected from its text", () => {
  const event = '{"event":0,"at":1,"node":"1","kind":"send"}\n';
  for (const text of [event, `\n  ${event}`, '{"status":{"node":1}}\n']) {
    assert.ok(isTrace(text));
    assert.ok(!isScenario(text));
  }
  assert.ok(isScenario(scenario));
  assert.ok(isScenario("see https://example.org/#s=1.AAAA"));
  for (const other of ['{"name":"x"}', "Dear all,\nplease find attached", ""])
    assert.ok(!isTrace(other) && !isScenario(other), other);
});
