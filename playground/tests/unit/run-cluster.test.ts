import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { arrange, spread } from "../../src/cluster/geometry";
import type { Describe } from "../../src/engine/abi";
import { RED } from "../../src/engine/core.gen";
import { RED_OWNER, type Snapshot } from "../../src/engine/frame";
import { Instance } from "../../src/engine/instance";
import { Layout, readLayout } from "../../src/engine/layout";
import type { Fading } from "../../src/model/faint";
import { Narrator } from "../../src/model/narration";
import { condition } from "../../src/model/navigation";
import { clusterAt } from "../../src/model/run-cluster";
import { TableState } from "../../src/model/table-state";
import { Trace } from "../../src/model/trace";
import { library } from "./library";

const wasm = readFileSync(process.env.SYNOD_WASM ?? "../bin/synod.wasm");
const core = new Instance(new WebAssembly.Module(wasm));

/**
 * Runs the beginning of a scenario. Returns a function that gives the cluster view's state at any
 * position of that run.
 */
function film(text: string, rows?: string[]) {
  assert.equal(core.call("open", core.input(text), 0, 0), 1, core.out());
  const trace = new Trace(core.call("changecount"));
  while (core.call("recordcount") < 300 && core.call("advance", 100) === 0);
  core.call("describe");
  const describe = core.json() as Describe;
  trace.append(core.records(0), core.changes(0), core.names(0));
  const shape = { width: 60, flags: 0 };
  const { arrays, figures } = readLayout(core, shape);
  const layout = new Layout(arrays, figures, shape, describe.nodes);
  const narrator = new Narrator(trace, describe, layout, describe.words, () => "a state");
  const table = new TableState(trace, describe.rows.length, describe.nodes.length);
  const at = (position: number, fading?: Fading) => {
    assert.equal(core.call("picture", 0, position), 1);
    return clusterAt({
      snapshot: core.json() as Snapshot,
      fading,
      narrator,
      layout,
      playhead: layout.playhead(position),
      cells: table.at(position),
      rows: rows ?? describe.rows.slice(0, 3).map((row) => row.name),
    });
  };
  return { at, trace, layout, opening: describe.openAt + 1 };
}

const THREE_PHASES =
  "protocol three-phase-commit\ncoordinator K\nparticipants A B\nK proposes t\n";
const oneForEachProtocol = new Map(
  [...library, { id: "three phases", text: THREE_PHASES }]
    .filter(({ text }) => !/^explore /m.test(text))
    .map((entry) => [/^protocol (\S+)/m.exec(entry.text)?.[1], entry]),
);

test("every protocol shows each message in flight, and the same cluster after a rewind", () => {
  assert.ok(oneForEachProtocol.size >= 21, `${oneForEachProtocol.size} protocols`);
  for (const { id, text } of oneForEachProtocol.values()) {
    const { at, trace, layout } = film(text);
    const arrows = Array.from({ length: layout.arrowCount }, (_, i) => layout.arrow(i));
    const seen = Array.from({ length: trace.count + 1 }, (_, position) => at(position));
    for (let position = trace.count; position >= 0; position -= 3) {
      const { nodes, messages } = at(position);
      assert.deepEqual(nodes, seen[position]!.nodes, id);
      const flying = arrows.filter(
        (a) => a.from !== a.to && a.send < position && (a.end < 0 || a.end >= position),
      );
      if (flying.length < 40)
        assert.equal(
          messages.filter((m) => !m.lost).length,
          flying.length,
          `${id} at ${position}`,
        );
      for (const [n, node] of nodes.entries())
        assert.equal(node.role === "stopped", condition(trace, position, n) === "down", id);
    }
  }
});

test("the nodes of every protocol fit inside the picture without overlapping", () => {
  for (const { id, text } of oneForEachProtocol.values()) {
    const { at, trace } = film(text);
    const cluster = at(trace.count >> 1);
    for (const size of [
      { width: 390, height: 300 },
      { width: 900, height: 480 },
    ]) {
      const g = arrange(cluster, size);
      for (const { x, y } of [...g.places, ...spread(g, cluster.messages, [], []).values()].map(
        (p) => p!,
      ))
        assert.ok(x > 0 && x < size.width && y > 0 && y < size.height, id);
      for (const a of g.places)
        for (const b of g.places.filter((other) => other !== a))
          assert.ok(
            Math.hypot(a!.x - b!.x, a!.y - b!.y) > 2 * g.radius,
            `${id} at ${size.width}`,
          );
    }
  }
});

test("a chosen value shows its quorum, and a state line is hidden until it has values", () => {
  const { at, trace } = film(
    "protocol paxos\nproposers P\nacceptors A B C\ncrash C\nP proposes red with 7\n",
    ["{accepted_value} in {accepted}"],
  );
  assert.deepEqual(at(2).nodes[1]!.rows, []);
  const { nodes, quorums } = at(trace.count);
  assert.deepEqual(quorums, [
    { slot: 0, value: "red", ballot: "7", owner: RED_OWNER, voters: [1, 2] },
  ]);
  assert.equal(nodes[1]!.rows![0]!.text, "red in 7");
});

const filmOf = (id: string) => film(library.find((e) => e.id === id)!.text);

test("a value that is named after a color has that color in both pictures", () => {
  const { at, layout, opening } = filmOf("L-06");
  const { messages } = at(opening);
  for (const [word, owner, hue] of [
    ["red", RED_OWNER, RED],
    ["blue", 0, 1],
    ["prepare", undefined, 0],
  ] as const) {
    const named = messages.filter((m) => m.label.includes(word));
    assert.ok(named.length, word);
    for (const m of named) assert.deepEqual([m.owner, layout.arrowOf(m.id)!.hue], [owner, hue]);
  }
  assert.ok(!filmOf("B-14").layout.coloursValues);
});

test("messages fade if they never arrive, or if a crowd of others arrives first", () => {
  const labels = (id: string, fading: Fading) => {
    const { at, opening } = filmOf(id);
    return at(opening, fading).messages.flatMap((m) => (m.faint ? [] : m.label));
  };
  assert.deepEqual(labels("B-14", { undelivered: true, crowd: 10 }), ["accept(0, v0)"]);
  assert.ok(labels("B-14", { undelivered: false, crowd: 20 }).length > 5);
  assert.deepEqual(labels("L-06", { undelivered: false, crowd: 5 }), [
    "promise(4, 1, red)",
    "promise(4, 0, blue)",
  ]);
});

test("a person of the course has the same color in both pictures, whatever its place", () => {
  for (const proposers of ["Ben", "Ann Ben", "P1 You Ben"]) {
    const text = `protocol paxos\nproposers ${proposers}\nacceptors A1\nBen proposes tea\n`;
    const { at, trace, layout } = film(text, ["{accepted_value}"]);
    const { nodes, quorums } = at(trace.count);
    assert.deepEqual(nodes.at(-1)!.accepted, { value: "tea", owner: 1 });
    assert.deepEqual([nodes.at(-2)!.owner, quorums![0]!.owner], [1, 1]);
    assert.equal(layout.arrow(0).hue, 2);
  }
});

test("an accepted value is not shown if the lines of state leave it out", () => {
  const text = "protocol paxos\nproposers P\nacceptors A\nP proposes tea\n";
  const { at, trace } = film(text, ["promised {promised}"]);
  assert.equal(at(trace.count).nodes[1]!.accepted, undefined);
});
