import assert from "node:assert/strict";
import { test } from "node:test";
import { Kind } from "../../src/engine/core.gen";
import { messagesAt, remarkAbout } from "../../src/model/trace-moment";
import { type Event, trace } from "./recording";

const NAMES = ["account-line", "10:00:10.0  Node 1 ends.", "abridged: the file has more"];
const SECOND = 1_000_000;

/** One message at the start, a line after 10 s, and another message 0.6 s after that. */
const EVENTS: Event[] = [
  { at: 0, kind: Kind.Send, node: 0 },
  { at: 500, kind: Kind.Deliver, node: 1, cause: 0 },
  { at: 10 * SECOND, kind: Kind.Note, value: 1, note: 2 },
  { at: 10.6 * SECOND, kind: Kind.Send, node: 1 },
  { at: 10.7 * SECOND, kind: Kind.Deliver, node: 2, cause: 3 },
];
const whole = trace(EVENTS, [], NAMES);
const excerpt = trace([...EVENTS, { at: 11 * SECOND, kind: Kind.Note, note: 3 }], [], NAMES);

test("a moment shows its own first message, and fades the earlier ones", () => {
  const messages = messagesAt(whole, 10 * SECOND);
  assert.equal(messages.position, 5);
  assert.deepEqual([...messages.events!], [2, 3, 4]);
  assert.match(remarkAbout(whole, messages), /0\.6 s later/);
});

test("the election after a timeout belongs to the moment of the silence", () => {
  assert.equal(messagesAt(whole, 9.4 * SECOND).position, 5);
});

test("a quiet moment has no position", () => {
  const messages = messagesAt(whole, 4 * SECOND);
  assert.equal(messages.position, undefined);
  assert.equal(messages.nearest!.event, 1);
  assert.match(remarkAbout(whole, messages), /heartbeats/);
  assert.deepEqual(messagesAt(trace([EVENTS[2]!], [], NAMES), 10 * SECOND), {});
});

test("a gap in an excerpt is not taken for silence", () => {
  assert.equal(messagesAt(whole, 0.5 * SECOND).position, 2);
  const messages = messagesAt(excerpt, 0.5 * SECOND);
  assert.equal(messages.position, undefined);
  assert.match(remarkAbout(excerpt, messages), /abridged/);
  assert.match(
    remarkAbout(excerpt, messagesAt(excerpt, 10 * SECOND)),
    /may be missing.*0\.6 s later/,
  );
});
