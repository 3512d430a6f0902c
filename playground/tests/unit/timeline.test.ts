import assert from "node:assert/strict";
import { test } from "node:test";
import { type Band, parseTimeline, type Timeline } from "../../src/timeline/format";
import { clockAt, isRaised, labeledTicks, spaceForLabel } from "../../src/timeline/geometry";

function band(from: number, to: number): Band {
  return { kind: "down", from, to, count: 0, label: "down" };
}

function lanesWith(bands: unknown[]): unknown[] {
  return [{ name: "node 1", rows: [{ bands }] }];
}

function stored(changes: object = {}): string {
  const lanes = lanesWith([band(0, 1000)]);
  return JSON.stringify({ version: 1, start: 0, length: 1000, ticks: null, lanes, ...changes });
}

function parsed(changes: object = {}): Timeline {
  return parseTimeline(stored(changes)).timeline!;
}

test("a trace of release 0.11 has neither a timeline nor a problem", () => {
  assert.deepEqual(parseTimeline(""), {});
});

test("a timeline of another version is not called damaged", () => {
  assert.match(parseTimeline(stored({ version: 2, lanes: "new" })).problem!, /cannot draw/);
});

test("a timeline at every limit is read", () => {
  const rows = [{ bands: Array(400).fill(band(0, 0)) }, ...Array(199).fill({})];
  const ticks = Array(12).fill({ at: 2 ** 43 });
  const timeline = parsed({ start: 2 ** 43, length: 2 ** 43, ticks, lanes: [{ rows }] });
  assert.equal(timeline.lanes[0]!.rows.length, 200);
  assert.match(clockAt(timeline, timeline.length), /^\d\d:\d\d:\d\d\.\d$/);
});

test("a damaged timeline is refused", () => {
  const damages = [
    { start: -1 },
    { start: 2 ** 43 + 1 },
    { length: 0 },
    { length: "1000" },
    { ticks: [{ at: 1001 }] },
    { ticks: Array(13).fill({}) },
    { lanes: [] },
    { lanes: [{ rows: [{}] }, { rows: [] }] },
    { lanes: [{ rows: Array(201).fill({}) }] },
    { lanes: [{ name: { toString: 1 }, rows: [{}] }] },
    { lanes: lanesWith(Array(401).fill({})) },
    { lanes: lanesWith([band(-1, 5)]) },
    { lanes: lanesWith([band(6, 5)]) },
    { lanes: lanesWith([band(0.5, 5)]) },
    { lanes: lanesWith([band(0, 1001)]) },
    { padding: "é".repeat(32 << 10) },
  ];
  for (const text of [...damages.map(stored), "[]", "7", stored().slice(0, -1)])
    assert.match(parseTimeline(text).problem ?? "", /damaged/, text.slice(0, 200));
});

test("any value in any place gives a timeline within its period, or a problem", () => {
  const text = stored({ ticks: [{ at: 5, label: "x" }] });
  const values = ["null", "true", "-1", "1e999", "0.5", '""', "[]", "{}", "[null]", "[[]]"];
  for (const { index, 0: old } of text.matchAll(/(?<=:)(\d+|"[^"]*")/g)) {
    for (const value of values) {
      const changed = text.slice(0, index) + value + text.slice(index + old.length);
      const { timeline, problem } = parseTimeline(changed);
      assert.notEqual(timeline === undefined, problem === undefined, changed);
      if (!timeline) continue;
      for (const { from, to, label } of timeline.lanes[0]!.rows[0]!.bands)
        assert.ok(from >= 0 && from <= to && to <= 1000 && typeof label === "string", changed);
    }
  }
});

test("a label goes into the longest part of its band that no later band covers", () => {
  const later = [band(700, 800), band(100, 300), band(150, 200), band(950, 1000)];
  assert.deepEqual(spaceForLabel(band(0, 900), later), { from: 300, to: 700 });
  assert.deepEqual(spaceForLabel(band(120, 280), later), { from: 120, to: 120 });
});

test("a brief band is raised above its neighbor, but not above a band that covers it", () => {
  assert.ok(isRaised(parsed(), band(0, 1), [band(1, 1000)]));
  assert.ok(!isRaised(parsed(), band(5, 6), [band(1, 1000)]));
  assert.ok(!isRaised(parsed(), band(0, 500), []));
});

test("a narrow axis labels fewer ticks", () => {
  const ticks = [0, 200, 400, 600, 800, 1000].map((at) => ({ at }));
  const { wide, narrow } = labeledTicks(parsed({ ticks }));
  assert.equal(wide.length, 6);
  assert.deepEqual(
    narrow.map((tick) => tick.at),
    [0, 400, 800],
  );
});
