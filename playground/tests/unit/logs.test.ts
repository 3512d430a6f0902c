import assert from "node:assert/strict";
import { test } from "node:test";
import { serialize } from "../../src/article/serialize";
import { columnsOf, slotsLabel } from "../../src/cluster/columns";
import { details } from "../../src/cluster/details";
import { along, arrange, covered, pillSize } from "../../src/cluster/geometry";
import { tilesOf } from "../../src/cluster/log";
import { acceptedTag } from "../../src/cluster/node";
import type { Cluster, FrameCell, FrameNode } from "../../src/engine/frame";
import { nextCommand, unansweredCommands } from "../../src/model/commands";
import { runText } from "./library";

const WIDE = { width: 900, height: 480 };
const NARROW = { width: 360, height: 300 };

/** Builds a server whose log has a character for each slot: "." is a gap, and "-" a no-op. */
function server(slots: string, marks: Partial<FrameCell> = {}): FrameNode {
  const log = [...slots].flatMap((label, i): FrameCell[] =>
    label === "."
      ? []
      : [{ slot: i + 1, label, ...(label === "-" && { kind: "noop" }), ...marks }],
  );
  return { name: "S", role: "server", status: "follower", summary: "follower", cut: [], log };
}

const recorded = (...nodes: FrameNode[]): Cluster => ({
  nodes,
  messages: [],
  rows: 0,
  longestCell: 1,
});

test("the logs of a recorded run have the same slots, in cells of the same widths", () => {
  const contested = { contested: true, ballot: "1234" };
  const cluster = recorded(server("ABC"), server(".B", contested), server(""));
  for (const size of [WIDE, NARROW]) {
    const g = arrange(cluster, size);
    const logs = cluster.nodes.map((node) => tilesOf(cluster, node, g));
    const labels = logs.map((tiles) => tiles.map(({ cell }) => cell?.label ?? ".").join(""));
    assert.deepEqual(labels, ["ABC", ".B.", "..."]);
    const [first, ...others] = logs.map((tiles) => tiles.map(({ width }) => width));
    for (const widths of others) assert.deepEqual(widths, first);
    assert.ok(first![1]! > first![0]!, "the ballot has space");
  }
});

test("a log that ends before the slots on show says so, rather than show other slots", () => {
  const cluster = recorded(server("ABCDEFGH"), server("ABCDEF"), server("AB"));
  const g = arrange(cluster, WIDE);
  const logs = cluster.nodes.map((node) =>
    tilesOf(cluster, node, g).map((tile) => tile.remark ?? tile.first),
  );
  assert.deepEqual(logs, [[5, 6, 7, 8], [5, 6, 7, 8], ["ends at slot 2"]]);
});

test("a slot with two chosen values stays in the picture", () => {
  const cluster = recorded(server("ABCDEFGH"), server(".X", { disputed: true }), server(""));
  assert.equal(tilesOf(cluster, cluster.nodes[0]!, arrange(cluster, WIDE))[0]!.first, 2);
});

test("no-ops share a column only where all logs agree on them", () => {
  const logs = [server("A----B").log, server("A--").log];
  assert.deepEqual(columnsOf(logs).map(slotsLabel), ["1", "2–3", "4–5", "6"]);
});

test("no message between six or seven servers passes over the top or the bottom log", () => {
  for (const count of [6, 7])
    for (const height of [390, 550]) {
      const nodes = Array.from({ length: count }, () => server("ABCD"));
      const cluster: Cluster = { nodes, messages: [] };
      const g = arrange(cluster, { width: 970, height });
      for (const end of count === 6 ? [0, 3] : [0]) {
        const { box } = details(cluster, end, g);
        // The status is above the log, and short enough for a message to pass.
        const log = { ...box, y: box.y + g.text.height / 2, height: box.height - g.text.height };
        for (const other of nodes.keys())
          for (let fraction = 0; other !== end && fraction <= 1; fraction += 0.1) {
            const pill = { ...along(g, end, other, fraction), ...pillSize(g, "accept x=1") };
            assert.equal(covered(pill, [log]), 0, `${count} servers, ${end} to ${other}`);
          }
      }
    }
});

test("the tag of a small acceptor uses the free space beside it", () => {
  const acceptor = { ...server(""), accepted: { value: "deposit" } };
  const cluster = recorded({ ...server(""), upper: true }, acceptor, acceptor, acceptor);
  const g = arrange(cluster, { width: 800, height: 330 });
  assert.match(serialize(acceptedTag(acceptor, g.places[1]!, g)), />deposit</);
});

test("the next command has a new name, and only commands without a reply can be resent", () => {
  const { trace, describe } = runText(`protocol multi-paxos
servers B S2 S3
clients C1 C2
schedule by-hand
B leads
C1 sends A
run 100ms
C1 sends C
C2 sends E
`);
  assert.equal(nextCommand(trace, describe), "D");
  assert.deepEqual(unansweredCommands(trace, 3, trace.count), ["C"]);
});
