import assert from "node:assert/strict";
import { test } from "node:test";
import { durationOf, motionOf, stagePicture } from "../../src/live/stage-picture";
import { readElection } from "../../src/model/election";

const nodes = (second: string) => [
  { name: "1", role: "stopped", status: "stopped" },
  { name: "2", role: second, status: second, owner: "2" },
  { name: "3", role: "follower", status: "follower" },
];

const stored = {
  election: 1,
  title: "Node 1 stops, and node 2 becomes the leader",
  stages: [
    {
      name: "Prepare",
      sentence: "Node 2 sends prepare.",
      nodes: nodes("candidate"),
      messages: [{ from: "2", to: "1", owner: "2", label: "prepare 2.1.2", fate: "lost" }],
    },
    {
      name: "Promises",
      sentence: "Node 3 answers.",
      nodes: nodes("leader"),
      messages: [{ from: "3", to: "2", owner: "2", label: "promise 2.1.2", answer: true }],
    },
  ],
};

test("a candidate becomes the leader only once its promises have arrived", () => {
  const election = readElection(stored);
  const roleAt = (elapsed: number) => stagePicture(election, 1, elapsed).nodes[1]!.role;
  assert.equal(roleAt(0), "candidate");
  assert.equal(roleAt(motionOf(election.stages[1]!)), "leader");
  assert.ok(durationOf(election.stages[1]!) > motionOf(election.stages[1]!));
});

test("a lost message shows its label until it is lost", () => {
  const isLostAt = (elapsed: number) =>
    stagePicture(readElection(stored), 0, elapsed).messages[0]!.lost;
  assert.deepEqual([isLostAt(100), isLostAt(Infinity)], [false, true]);
});

test("an election of another version is refused", () => {
  assert.throws(() => readElection({ ...stored, election: 2 }));
});

/** Returns every copy of a value in which one part is replaced. */
function* mutations(value: unknown, replacement: unknown): Generator<unknown> {
  yield replacement;
  if (typeof value !== "object" || value === null) return;
  for (const [key, part] of Object.entries(value))
    for (const changed of mutations(part, replacement))
      yield Object.assign(Array.isArray(value) ? [] : {}, value, { [key]: changed });
}

test("a damaged election is either refused or can be drawn", () => {
  const huge = Array.from({ length: 1000 }, () => stored.stages[0]);
  let drawn = 0;
  for (const replacement of [null, -1, 1e99, true, "", "9", "__proto__", [], [null], {}, huge]) {
    for (const damaged of mutations(stored, replacement)) {
      let election: ReturnType<typeof readElection>;
      try {
        election = readElection(damaged);
      } catch {
        continue;
      }
      for (const index of election.stages.keys()) {
        const { nodes, messages } = stagePicture(election, index, Infinity);
        assert.ok(messages.every(({ from, to }) => nodes[from] && nodes[to]));
        drawn++;
      }
    }
  }
  assert.ok(drawn > 100);
});
