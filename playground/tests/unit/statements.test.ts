import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { Broken } from "../../src/engine/instance";
import { loadParser, statementOf, statementsOf, useParser } from "../../src/engine/statements";
import { withActionsInPlace, withoutSteps } from "../../src/model/script-edits";
import { hasSlowDisks } from "../../src/model/slow-disks";
import { Script } from "../../src/play/script";
import { core, runText } from "./library";

/** Returns how many bytes the core has to parse for some work. */
function parsedBytes(work: () => void): number {
  const { mock: spy } = mock.method(core, "call");
  work();
  const sizes = spy.calls.map(({ arguments: [name, size] }) => (name === "outline" ? size! : 0));
  spy.restore();
  return sizes.reduce((sum, size) => sum + size, 0);
}

test("a text is parsed once, however often a view asks", () => {
  const text = "protocol paxos\nservers S1..S3\n";
  const draw = () => {
    for (let frame = 0; frame < 10; frame++) statementsOf(text);
  };
  assert.equal(parsedBytes(draw), text.length);
});

test("an action in Play parses only its own line", () => {
  let script = Script.fresh().with(1000, ["crash S1"]);
  assert.ok(script.survivesDamage);
  const act = () => {
    script = script.before(2000).with(2000, ["crash S2"]);
    assert.ok(script.survivesDamage);
    assert.deepEqual(script.actions.at(-1)!.nodes, ["S2"]);
  };
  assert.equal(parsedBytes(act), "at 2000ms try crash S2".length);
});

test("the page reads a line in every spelling that the core accepts", () => {
  const setup = "PROTOCOL paxos\r\n  Servers S1..S3 # all\r\n\tdisk  sync 1ms\r\n";
  const text = `${setup}schedule by-hand\nS1 proposes tea\n  AT EVENT 0 crash S2 # why\n`;
  assert.ok(hasSlowDisks(text));
  assert.equal(withoutSteps(text), `${setup}schedule by-hand\n`);
  assert.match(withActionsInPlace(text, runText(text).trace), /^crash S2 # why$/m);
});

test("a text that crashes the parser is unreadable, and a new parser takes over", async (t) => {
  t.after(() => useParser(core));
  t.mock.method(core, "call", () => {
    throw new Broken("panic");
  });
  assert.equal(statementOf("pause S7").kind, "unreadable");

  await loadParser({ module: () => assert.fail("the program is compiled already") });
  assert.equal(statementOf("resume S7").keyword, "resume");
  // Parsing the first text again would crash the new parser too.
  assert.equal(statementOf("pause S7").kind, "unreadable");
});
