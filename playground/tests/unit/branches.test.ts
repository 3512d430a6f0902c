import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Branches,
  grow,
  none,
  ordered,
  path,
  RecentRuns,
  root,
} from "../../src/state/branches";

/** A storage as a browser has it. */
function storage(full = false) {
  const kept = new Map<string, string>();
  return {
    getItem: (key: string) => kept.get(key) ?? null,
    setItem(key: string, value: string) {
      if (full) throw new Error("QuotaExceededError");
      kept.set(key, value);
    },
  };
}

/** A tree: two deeds one after the other, and another one instead of them. */
function forked(): Branches {
  const crashed = grow(root("a", 3), "a crash", "crash 1", 4);
  const restarted = grow(crashed, "a crash restart", "restart 1", 5);
  return grow({ ...restarted, branch: 0 }, "a lose", "lose #2", 4);
}

test("a deed is a branch of the text that it changed", () => {
  const { branches, branch } = forked();
  assert.equal(branches[branch]!.said, "lose #2");
  assert.deepEqual(path(branches, 2), [0, 1, 2]);
  assert.deepEqual(
    ordered(branches).map((b) => b.said),
    ["original", "crash 1", "restart 1", "lose #2"],
  );
});

test("equal texts are one branch", () => {
  const tree = forked();
  const again = grow({ ...tree, branch: 0 }, "a crash", "crash 1", 4);
  assert.equal(again.branches.length, tree.branches.length);
  assert.equal(again.branch, 1);
});

test("the branches are there after a reload, found by the text that a link has", () => {
  const tab = storage();
  const { branches } = forked();
  branches[2] = { ...branches[2]!, canonical: "a\ncrash\nrestart\n" };
  new RecentRuns(tab).save(branches);
  const found = new RecentRuns(tab).exchange([], "a\ncrash\nrestart\n");
  assert.deepEqual(found, { branches, branch: 2 });
  assert.deepEqual(new RecentRuns(tab).exchange([], "another"), none);
});

test("a browser that keeps nothing, or something else, loses nothing of the page", () => {
  const full = new RecentRuns(storage(true));
  full.save(forked().branches);
  assert.equal(full.exchange(forked().branches, "a lose").branch, 3);
  for (const odd of ["", "{", "[[]]", "[null]", '[[{"id":5,"parent":5}]]', '[[{"id":0}]]']) {
    const tab = storage();
    tab.setItem("synod.branches", odd);
    assert.deepEqual(new RecentRuns(tab).exchange([], "a"), none);
  }
});

test("what is kept has a limit, and the run that is shown goes first", () => {
  const tab = storage();
  const recent = new RecentRuns(tab);
  recent.exchange(root("x".repeat(900_000), 0).branches, "");
  recent.save(root("y".repeat(200_000), 0).branches);
  assert.ok(tab.getItem("synod.branches")!.length < 300_000);
});
