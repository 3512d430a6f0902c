import assert from "node:assert/strict";
import { test } from "node:test";
import { addNode } from "../../src/model/add-node";
import "./library";

const nodes = (role: string, names: string) =>
  names.split(" ").map((name) => ({ name, roles: [role], leads: false }));

test("a new node gets the next unused name for its role", () => {
  for (const [line, names, added] of [
    ["servers S1..S3", "S1 S2 S3", "servers S1..S3 S4"],
    ["servers 0..9", "0 9", "servers 0..9 10"],
    ["servers A B", "A B", "servers A B C"],
    ["servers Oslo Rome # cities", "Oslo Rome", "servers Oslo Rome S1 # cities"],
    ["servers S1\nspares S2", "S1", "servers S1 S3\nspares S2"],
  ] as const)
    assert.equal(addNode(line, 0, "server", nodes("server", names)).text, added);
});

test("a node is added to the line that applies to the case shown", () => {
  const text = "servers S1\ncase a\ncase b\nservers S1 S2\n";
  assert.equal(
    addNode(text, 0, "server", nodes("server", "S1")).text,
    "servers S1 S3\ncase a\ncase b\nservers S1 S2\n",
  );
  assert.equal(
    addNode(text, 1, "server", nodes("server", "S1 S2")).text,
    "servers S1\ncase a\ncase b\nservers S1 S2 S3\n",
  );
});

test("the first client gets a line below the other nodes", () => {
  assert.equal(
    addNode("servers S1\nS1 leads\n", 0, "client", nodes("server", "S1")).text,
    "servers S1\nclients C1\nS1 leads\n",
  );
});

test("a node cannot be added to a role whose size is a variable", () => {
  assert.throws(() => addNode("servers S1..S$n", 0, "server", nodes("server", "S1")), /variable/);
});
