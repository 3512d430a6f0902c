import assert from "node:assert/strict";
import { test } from "node:test";
import { Kind } from "../../src/engine/core.gen";
import { causalPast, evidenceOfEvent, evidenceOfViolation } from "../../src/model/causal-past";
import type { Trace } from "../../src/model/trace";
import { library, run, runText } from "./library";
import { type Event, trace as recorded } from "./recording";

const events = (trace: Trace, kind: Kind): number[] =>
  Array.from({ length: trace.count }, (_, i) => i).filter((i) => trace.kind(i) === kind);

const [P1, A1, A2, A3] = [0, 1, 2, 3];
const roles = "protocol paxos\nproposers P1\nacceptors A1 A2 A3\n";
const paxos = `${roles}schedule by-hand\nP1 proposes red\n`;
const promised = `${paxos}deliver prepare P1 -> A1 A2 A3\ndeliver promise A1 A2 -> P1\n`;

test("an accept depends on the promises that arrived, and on no other", () => {
  const { trace } = runText(`${promised}deliver accept P1 -> A1\n`);
  const past = causalPast(trace, events(trace, Kind.Accept));
  const promisers = events(trace, Kind.Promise).filter((i) => past.has(i));
  assert.deepEqual(
    promisers.map((i) => trace.node(i)),
    [A1, A2],
  );
  assert.ok([...past].every((i) => trace.node(i) !== A3 && trace.to(i) !== A3));
});

test("only the accept that chooses a value depends on the rest of its quorum", () => {
  const { trace } = runText(`${promised}deliver accept P1 -> A1 A2 A3\n`);
  const [first, second, third] = events(trace, Kind.Accept);
  assert.deepEqual(evidenceOfEvent(trace, second!, []), [second, first]);
  assert.deepEqual(evidenceOfEvent(trace, third!, []), [third]);
});

test("the causal past includes a lost message and the crash or cut link that caused it", () => {
  for (const fault of ["crash A1", "cut P1 -> A1"]) {
    const { trace } = runText(`${roles}${fault}\nP1 proposes red\n`);
    const last = events(trace, Kind.Deliver)
      .filter((i) => trace.node(i) === P1)
      .at(-1)!;
    const past = [...causalPast(trace, [last])];
    assert.ok(past.includes(events(trace, Kind.Lose)[0]!), fault);
    assert.ok(
      past.some((i) => trace.kind(i) === Kind.Crash || trace.note(i) === "cuts"),
      fault,
    );
  }
});

test("each library violation is explained by the conflicting events and their causes", () => {
  const properties = new Set<string>();
  let [lit, all] = [0, 0];
  for (const { id } of library.filter((e) => /^expect breaks/m.test(e.text))) {
    const { trace, verdict } = run(id);
    for (const check of verdict.checks.filter((c) => c.status === "breaks")) {
      const where = `${id} ${check.name}`;
      properties.add(check.name);
      const evidence = evidenceOfViolation(trace, check);
      const past = causalPast(trace, evidence);
      for (const i of [check.event, check.other ?? -1].filter((i) => i >= 0))
        for (const j of influences(trace, i))
          assert.ok(past.has(j), `${where}: ${j} before ${i}`);
      if (check.name === "chosen-once") {
        const values = new Set(evidence.slice(1).map((i) => trace.value(i)));
        assert.equal(values.size, 2, where);
      }
      const record = events(trace, Kind.Violation).find((i) => trace.note(i) === check.name)!;
      assert.deepEqual(evidenceOfEvent(trace, record, verdict.checks), evidence, where);
      lit += past.size / (Math.max(...evidence) + 1);
      all++;
    }
  }
  assert.ok(properties.size >= 14, [...properties].join());
  assert.ok(lit / all < 0.8, `${lit / all} of the earlier events are highlighted`);
});

/** The state changes that happened before event `last`, found independently by vector clocks. */
function influences(trace: Trace, last: number): number[] {
  const changes = [Kind.Deliver, Kind.Promise, Kind.Accept, Kind.Execute, Kind.Crash, Kind.Write];
  const now = new Map<number, Map<number, number>>();
  const sent = new Map<number, Map<number, number>>();
  for (let i = 0; i <= last; i++) {
    const clock = new Map(now.get(trace.node(i))).set(trace.node(i), i);
    if (trace.kind(i) === Kind.Send) sent.set(trace.message(i), clock);
    if (trace.kind(i) === Kind.Deliver)
      for (const [n, at] of sent.get(trace.message(i)) ?? [])
        clock.set(n, Math.max(at, clock.get(n) ?? -1));
    now.set(trace.node(i), clock);
  }
  const clock = now.get(trace.node(last))!;
  return changes
    .flatMap((kind) => events(trace, kind))
    .filter((i) => i <= (clock.get(trace.node(i)) ?? -1));
}

test("computing the causal past takes a bounded number of reads per event", () => {
  const pingPong = Array.from({ length: 20_000 }, (_, i): Event => {
    const kind = i % 2 ? Kind.Deliver : Kind.Send;
    return { kind, node: ((i + 1) >> 1) % 2, message: (i >> 1) + 1, cause: i - 1 };
  });
  const trace = recorded(pingPong);
  const kind = trace.kind.bind(trace);
  let reads = 0;
  trace.kind = (i) => {
    reads++;
    return kind(i);
  };
  assert.equal(causalPast(trace, [trace.count - 1]).size, trace.count);
  assert.ok(reads < 10 * trace.count, `${reads}`);
});
