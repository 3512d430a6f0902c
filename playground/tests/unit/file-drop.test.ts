import assert from "node:assert/strict";
import { test } from "node:test";
import { isScenario, isTrace, textOf } from "../../src/editor/file-drop";

const scenario = "title Grüße\nprotocol paxos\n";

test("UTF-8 and UTF-16 files are decoded, and binary files are rejected", () => {
  const utf8 = new TextEncoder().encode(scenario);
  const wide = (order: "LE" | "BE", mark: boolean): Uint8Array => {
    const text = (mark ? "\ufeff" : "") + scenario;
    const bytes = new DataView(new ArrayBuffer(2 * text.length));
    for (let i = 0; i < text.length; i++)
      bytes.setUint16(2 * i, text.charCodeAt(i), order === "LE");
    return new Uint8Array(bytes.buffer);
  };
  const crlf = new TextEncoder().encode(`\ufeff${scenario.replaceAll("\n", "\r\n")}`);
  for (const bytes of [utf8, crlf, wide("LE", true), wide("BE", true), wide("LE", false)])
    assert.equal(textOf(bytes), scenario);
  assert.equal(textOf(new Uint8Array()), "");
  assert.equal(
    textOf(new Uint8Array([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a])),
    undefined,
  );
  assert.equal(textOf(new TextEncoder().encode("a b\0c")), undefined);
});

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
