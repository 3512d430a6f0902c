import assert from "node:assert/strict";
import { test } from "node:test";
import { Kind } from "../../src/engine/core.gen";
import { printable } from "../../src/live/sentence";
import { MAX_BEHIND_MS, SlowMotion, TRAVEL_MS } from "../../src/live/slow-motion";
import { type Event, trace as recorded, records } from "./recording";

/** Starts a replay of an empty trace, to which the events are then added. */
function replayOf(events: Event[]): SlowMotion {
  const trace = recorded([]);
  const replay = new SlowMotion(trace);
  trace.append(records(events), new ArrayBuffer(0), []);
  return replay;
}

/** Messages that are each sent when the previous one has arrived. */
const chain = (length: number): Event[] =>
  Array.from({ length }, (_, i) => [
    { kind: Kind.Send },
    { kind: Kind.Deliver, cause: 2 * i },
  ]).flat();

test("a message is not answered before it has crossed the picture", () => {
  const replay = replayOf(chain(2));
  const flightsAt = (now: number) => {
    replay.advance(now, 4);
    return [...replay.flights.keys()];
  };
  assert.deepEqual(flightsAt(0), [0]);
  assert.deepEqual(flightsAt(TRAVEL_MS - 1), [0]);
  assert.deepEqual(flightsAt(TRAVEL_MS), [2]);
  assert.deepEqual(flightsAt(2 * TRAVEL_MS), []);
  assert.ok(replay.idle);
});

test("the replay keeps up with a busy cluster", () => {
  const replay = replayOf(chain(1000));
  replay.advance(0, 2000);
  assert.ok(replay.position > 1800 && replay.flights.size < 20);
});

test("the replay catches up soon after a burst of events", () => {
  const replay = replayOf(chain(50));
  for (let now = 0; now < MAX_BEHIND_MS + 2 * TRAVEL_MS; now += 100) replay.advance(now, 100);
  assert.ok(replay.idle);
});

test("skipping the messages of a stopped node leaves the later ones to be replayed", () => {
  const replay = replayOf([
    { kind: Kind.Send, node: 0 },
    { kind: Kind.Send, node: 1 },
    { kind: Kind.Deliver, node: 2, cause: 1 },
    { kind: Kind.Lose, node: 0 },
  ]);
  for (const now of [0, 100]) {
    replay.skipMessagesFrom(0, now);
    replay.advance(now, 4);
    assert.deepEqual([...replay.flights], [[1, 0]]);
  }
});

test("a binary value cannot break or reorder the sentence around it", () => {
  assert.equal(printable("k=a\0\n\u202eb"), "k=a\ufffd\ufffd\ufffdb");
});

test("the first entry of a new cluster has a label that needs no explanation", () => {
  assert.equal(printable("raise the feature level to 4"), "cluster setup");
});
