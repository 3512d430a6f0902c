import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { find } from "../../src/learn/library-search";
import type { Entry } from "../../src/state/store";

const library = JSON.parse(
  readFileSync(process.env.SYNOD_LIBRARY ?? "../bin/library.json", "utf8"),
) as Entry[];

test("a scenario is among the first three by the words that people use", () => {
  const asked: [string, RegExp][] = [
    ["split brain", /two primaries|Two leaders/],
    ["two proposers livelock", /overtake each other for ever/],
    ["what if the leader dies", /the leader dies/],
    ["What happens when the leader crashes?", /The leader crashes/],
    ["dueling", /[Dd]uel/],
    ["partition: two leaders", /makes two primaries/],
    ["L-08", /overtake each other for ever/],
    ["l08", /overtake each other for ever/],
    ["network partition", /partition/],
    ["snapshot", /snapshot/i],
    ["log compaction", /cut its log|snapshot/],
    ["two-phase commit", /Two-phase commit/],
    ["2pc", /Two-phase commit/],
    ["membership change", /change of the members/],
    ["adding a server", /who join/],
    ["reboot", /restart|comes back/],
    ["quorum", /majority/],
    ["how many may be down", /How many may be down/],
    ["how many failures can it survive", /How many may be down/],
    ["a lost message", /lost message/],
    ["what if a message arrives twice", /twice/],
    ["stale reads", /still answers reads/],
    ["heartbeat", /ping/],
    ["byzantine", /lies/],
    ["deadlock", /stuck/],
    ["raft", /Multi-Paxos/],
    ["the disk is lost", /new disk|forgets everything/],
    ["can two values be chosen?", /two values are chosen/],
    ["old leader comes back", /^The old leader comes back/],
    ["out of order messages", /out of order/],
    ["catch up", /Catching up/],
  ];
  for (const [words, title] of asked) {
    const first = find(library, words).found.slice(0, 3);
    assert.ok(
      first.some((e) => title.test(e.title)),
      `${words}: ${first.map((e) => e.title).join("; ") || "nothing"}`,
    );
  }
});

test("punctuation, case and order do not matter", () => {
  assert.deepEqual(
    find(library, "Livelock, two PROPOSERS!"),
    find(library, "two proposers livelock"),
  );
});

test("where nothing has all that was asked for, that is said", () => {
  assert.deepEqual(find(library, "zebra"), { found: [], whole: false });
  const { found, whole } = find(library, "duel zebra");
  assert.equal(whole, false);
  assert.match(found[0]!.title, /duel/i);
  assert.equal(find(library, "duel").whole, true);
});
