import assert from "node:assert/strict";
import test from "node:test";
import { allowed, isFair, levels, parseGame } from "../../src/learn/levels";
import "./library";

const titled = (title: string) => levels.find((l) => l.title === title)!;

test("the level and the steps are recognized from a scenario", () => {
  const level = levels[0]!;
  const steps = ["deliver request Ann -> S1", "deliver request Ben -> S2"];
  assert.deepEqual(parseGame(`${level.start}${steps.join("\n")}\n`), { level, steps });
  assert.deepEqual(parseGame(level.start), { level, steps: [] });
  assert.equal(parseGame("protocol paxos\n"), undefined);
  assert.equal(levels.at(-1)!.goal, "");
  assert.ok(levels.slice(0, -1).every((l) => l.goal && l.par > 0 && l.about));
});

test("a link with a level's first wording still opens that level", () => {
  const level = titled("Ignoring reported votes");
  const old = level.start.replace(/.*\n.*\n/, "title Nobody listens\nabout Other words.\n");
  const steps = ["deliver prepare P1 -> A1"];
  assert.deepEqual(parseGame(`${old}${steps[0]}\n`), { level, steps });
  assert.equal(level.key, "Nobody listens");
});

test("a level limits how often each fault can be played", () => {
  const level = titled("An acceptor without a disk");
  const choices = ["deliver prepare #2 P1 -> A1", "lose prepare P1 -> A1", "crash A1", "wipe A2"];
  assert.deepEqual(allowed(level, [], choices), [choices[0], "crash A1"]);
  assert.deepEqual(allowed(level, ["crash A1"], ["restart A1", "restart A2"]), ["restart A1"]);
  assert.deepEqual(allowed(level, ["restart A1"], ["restart A1", "crash A2"]), []);
  assert.deepEqual(allowed(level, ["crash A1", "restart A1"], ["crash A1"]), []);
});

test("a level rejects compound steps and steps that no button offers", () => {
  const level = titled("Ignoring reported votes");
  assert.ok(isFair(level, ["deliver prepare P1 -> A1", "deliver promise A1 -> P1"]));
  for (const step of [
    "deliver prepare P1 -> A1 A2",
    "deliver prepare P1 -> *",
    "deliver all prepare",
    "at event 5 crash A1",
    "crash A1",
    "run",
    "P2 proposes green",
  ])
    assert.ok(!isFair(level, [step]), step);
});
