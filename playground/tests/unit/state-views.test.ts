import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Instance } from "../../src/engine/instance";
import { Trace } from "../../src/model/trace";
import { ballotsOf, slotsOf } from "../../src/panels/ballots";
import { following, past } from "../../src/panels/causes";
import { logsOf } from "../../src/panels/log-grid";
import type { Entry } from "../../src/state/store";

const built = (name: string, variable: string) =>
  readFileSync(process.env[variable] ?? `../bin/${name}`);
const core = new Instance(new WebAssembly.Module(built("synod.wasm", "SYNOD_WASM")));
const library = JSON.parse(built("library.json", "SYNOD_LIBRARY").toString()) as Entry[];

/** The events of a scenario of the library. */
function run(id: string): Trace {
  const text = library.find((e) => e.id === id)!.text;
  assert.equal(core.call("open", core.input(text), 0, 0), 1, core.out());
  while (core.call("advance", 1000) === 0);
  const trace = new Trace();
  trace.append(core.records(0), core.changes(0), core.names(0));
  return trace;
}

test("a later ballot is bound to the value that its promises tell", () => {
  const trace = run("K-26");
  const [ten, eleven] = ballotsOf(trace, trace.count, 0);
  assert.deepEqual([ten!.number, ten!.proposes, ten!.chosen], [10, "a", "a"]);
  assert.equal([...ten!.votes.values()].filter((v) => v.value === "a").length, 3);
  assert.deepEqual([eleven!.number, eleven!.proposes], [11, "a"]);
  assert.ok([...eleven!.votes.values()].some((v) => v.told === "10: a"));
  assert.deepEqual(ballotsOf(trace, 0, 0), []);
});

test("a slot that nobody has filled is a hole in the grid", () => {
  const trace = run("B-26");
  const logs = logsOf(trace, trace.count);
  const last = [...logs.values()].at(-1)!;
  assert.deepEqual(
    [...last.keys()].sort((a, b) => a - b),
    [2, 3],
  );
  assert.deepEqual(slotsOf(trace, trace.count), [1, 2, 3]);
});

test("why: the causes of an event, and the messages that it came by", () => {
  const trace = run("K-26");
  const all = past(trace, [trace.count - 1]);
  for (const i of all) {
    assert.ok(i < trace.count);
    if (trace.cause(i) >= 0) assert.ok(all.has(trace.cause(i)));
  }
  assert.ok(all.size > 3 && all.size < trace.count / 2, `${all.size}`);
});

test("to follow a command shows none of the others", () => {
  const trace = run("M-55");
  const events = [...following(trace, "m2")];
  assert.ok(events.length > 5);
  assert.ok(events.every((i) => trace.value(i) === "m2" || trace.vValue(i) === "m2"));
});
