import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { find } from "../../src/learn/library-search";
import type { Entry } from "../../src/state/store";

const library = JSON.parse(
  readFileSync(process.env.SYNOD_LIBRARY ?? "../bin/library.json", "utf8"),
) as Entry[];

test("common queries find the expected scenario among the first three results", () => {
  const asked: [string, RegExp][] = [
    ["split brain", /[Ss]plit brain/],
    ["two proposers livelock", /preempt each other forever/],
    ["what if the leader dies", /leader crash/],
    ["What happens when the leader crashes?", /The leader crashes/],
    ["dueling", /[Dd]uel/],
    ["partition: two leaders", /partition produces two primaries/],
    ["L-08", /preempt each other forever/],
    ["l08", /preempt each other forever/],
    ["network partition", /partition/],
    ["snapshot", /snapshot/i],
    ["log compaction", /Log compaction/],
    ["two-phase commit", /Two-phase commit/],
    ["2pc", /Two-phase commit/],
    ["membership change", /membership change/],
    ["adding a server", /servers join/],
    ["reboot", /restart/],
    ["quorum", /Quorums/],
    ["how many may be down", /How many failures/],
    ["how many failures can it survive", /How many failures/],
    ["a lost message", /lost message/],
    ["what if a message arrives twice", /twice|duplicate/],
    ["stale reads", /stale read/],
    ["heartbeat", /Heartbeats/],
    ["byzantine", /lies/],
    ["deadlock", /deadlock/],
    ["raft", /Multi-Paxos/],
    ["the disk is lost", /wiped disk|without a disk/],
    ["can two values be chosen?", /two values are chosen/],
    ["old leader comes back", /^The old leader comes back/],
    ["out of order messages", /out of order/],
    ["catch up", /catches up/],
    ["fsync", /fsync/],
    ["Naïve", /naive ticket/],
  ];
  for (const [words, title] of asked) {
    const first = find(library, words).found.slice(0, 3);
    assert.ok(
      first.some((e) => title.test(e.title)),
      `${words}: ${first.map((e) => e.title).join("; ") || "nothing"}`,
    );
  }
});

test("the title of a topic finds exactly its scenarios, in teaching order", () => {
  for (const topic of new Set(library.map((e) => e.topic))) {
    const wanted = library.filter((e) => e.topic === topic).sort((a, b) => a.rank - b.rank);
    assert.deepEqual(find(library, topic.toLowerCase()).found, wanted, topic);
  }
});

test("one word of a topic finds scenarios that do not use the word themselves", () => {
  const duel = library.find((e) => e.id === "T-10")!;
  assert.doesNotMatch(duel.text, /liveness/i);
  assert.ok(find(library, "liveness").found.includes(duel));
});

test("punctuation, case and order do not matter", () => {
  assert.deepEqual(
    find(library, "Livelock, two PROPOSERS!"),
    find(library, "two proposers livelock"),
  );
});

test("the result says when no scenario matches every word", () => {
  assert.deepEqual(find(library, "zebra"), { found: [], matchesAll: false });
  const { found, matchesAll } = find(library, "duel zebra");
  assert.equal(matchesAll, false);
  assert.match(found[0]!.title, /duel/i);
  assert.equal(find(library, "duel").matchesAll, true);
});

test("the name of a paper finds the scenarios of the slides about it", () => {
  const { found, matchesAll } = find(library, "Paxos Made Simple");
  assert.ok(matchesAll);
  assert.equal(found[0]!.document, "marshall");
});

test("flexible paxos finds the scenario about the sizes of the two quorums", () => {
  assert.match(find(library, "flexible paxos").found[0]!.title, /Quorums that do not overlap/);
});

test("a source's name for a protocol finds every scenario of that protocol", () => {
  for (const [name, protocol] of [
    ["SingleServer", "single-server"],
    ["RetransAccept", "retrans-accept"],
    ["WaitForLearn", "wait-for-learn"],
  ]) {
    const { found } = find(library, name!);
    const wanted = library.filter((e) => e.text.includes(`\nprotocol ${protocol}`));
    assert.ok(wanted.length > 0, name);
    for (const entry of wanted) assert.ok(found.includes(entry), `${name}: ${entry.id}`);
  }
});
