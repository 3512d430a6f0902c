import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Kind } from "../../src/engine/core.gen";
import { Instance } from "../../src/engine/instance";
import { Trace } from "../../src/model/trace";

const wasm = readFileSync(process.env.SYNOD_WASM ?? "../bin/synod.wasm");
const core = new Instance(new WebAssembly.Module(wasm));

function run(text: string, chosen = 0): Trace {
  assert.equal(core.call("open", core.input(text), chosen, 0), 1, core.out());
  while (core.call("advance", 1000) === 0);
  const trace = new Trace();
  trace.append(core.records(0), core.changes(0), core.names(0));
  return trace;
}

/**
 * Adds a statement to a scenario after the given event, which defaults to the last one. Returns the
 * new text and the kinds of the events that follow.
 */
function act(text: string, statement: string, { event = -1, chosen = 0 } = {}) {
  const after = event < 0 ? run(text, chosen).count - 1 : event;
  if (event >= 0) run(text, chosen);
  core.call("record", core.input(`${statement}\n${text}`), chosen, after);
  const longer = (core.json() as { text: string }).text;
  const trace = run(longer, chosen);
  const kinds = Array.from({ length: trace.count }, (_, i) => trace.kind(i));
  return { text: longer, sequel: kinds.slice(after + 1) };
}

const cluster = "protocol multi-paxos\nservers S1 S2 S3\nclients C1\nS1 leads\n";

test("a leader that crashes at the end of a run is replaced", () => {
  for (const settings of [
    "",
    "until 1s\n",
    "timeout 2s..4s\nuntil 10s\n",
    "timeout 1s..2s\nnetwork delay 200ms\ndisk sync 50ms\nuntil 5s\n",
    "each end in 1 2\nuntil $" + "{end}s\n",
  ])
    assert.ok(act(cluster + settings, "crash S1").sequel.includes(Kind.Lead), settings);
});

test("a command that is sent at the end of a run is answered", () => {
  assert.ok(act(`${cluster}until 1s\n`, "C1 sends m1").sequel.includes(Kind.Reply));
});

test("extending a run edits its until line in place, and affects only the case shown", () => {
  const { text } = act(`${cluster}until 1s # enough\n`, "crash S1");
  assert.match(text, /^until 1\d00ms # enough$/m);
  const cases = act(`${cluster}until 1s\ncase a\ncase b\n`, "crash S1", { chosen: 1 });
  assert.ok(cases.sequel.includes(Kind.Lead));
  assert.match(cases.text, /until 1s\ncase a\ncase b\n/);
});

test("a run is not extended if an action already has time to take effect", () => {
  assert.match(act(`${cluster}until 1s\n`, "crash S1", { event: 5 }).text, /^until 1s$/m);
  const paxos = "protocol paxos\nservers S1 S2 S3\nS1 proposes red\n";
  for (const text of [paxos, `schedule by-hand\n${paxos}`])
    assert.doesNotMatch(act(text, "crash S2").text, /until/);
});
