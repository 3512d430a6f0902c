import assert from "node:assert/strict";
import { test } from "node:test";
import { ballotsOf, slotAt, slotsOf } from "../../src/panels/ballots";
import { eventsOfValue } from "../../src/panels/causes";
import { library, run, runText } from "./library";

test("a later ballot proposes the value that its promises report", () => {
  const { trace, describe } = run("K-26");
  const [ten, eleven] = ballotsOf(trace, describe, trace.count, 0);
  assert.deepEqual([ten!.number, ...ten!.proposes, ...ten!.chosen], [10, "a", "a"]);
  assert.equal([...ten!.votes.values()].filter((v) => v.accepted.has("a")).length, 3);
  assert.deepEqual([eleven!.number, ...eleven!.proposes], [11, "a"]);
  assert.ok([...eleven!.votes.values()].some((v) => v.reported === "10: a"));
  assert.deepEqual(ballotsOf(trace, describe, 0, 0), []);
});

test("a promise with several entries reports each in its own slot", () => {
  const { trace, describe } = runText(`protocol multi-paxos
servers S1 S2 S3
clients C1
schedule by-hand
S1 leads
deliver all prepare
deliver all promise
C1 sends A B
deliver all request
S2 leads
deliver prepare S2 -> S1
`);
  const reportOfS1 = (slot: number) =>
    ballotsOf(trace, describe, trace.count, slot).at(-1)!.votes.get(0)!.reported;
  assert.deepEqual([1, 2, 3].map(reportOfS1), ["1: A", "1: B", ""]);
});

test("a promise of rounds that reports several slots is shown in each of them", () => {
  const { trace, describe } = runText(`protocol rounds
servers S1 S2 S3
clients C1
C1 sends A B to S1
run 100ms
cut S1 <-> S2
C1 sends C D to S1
run 100ms
S2 leads
run 100ms
`);
  for (const slot of [3, 4]) {
    const { votes } = ballotsOf(trace, describe, trace.count, slot).find((b) => b.number === 2)!;
    assert.equal(votes.get(2)!.reported, "{(3,1,C)(4,1,D)}");
  }
});

test("the ballot table offers every slot in which a value was accepted", () => {
  const { trace } = run("B-26");
  assert.deepEqual(slotsOf(trace, trace.count), [1, 2, 3]);
});

test("following a command selects only the events of that command", () => {
  const { trace } = run("M-55");
  const events = [...eventsOfValue(trace, "m2")];
  assert.ok(events.length > 5);
  assert.ok(events.every((i) => trace.value(i) === "m2" || trace.vValue(i) === "m2"));
});

test("a ballot shows its proposal once it is sent, and a refusal reports no vote", () => {
  const { trace, describe } = runText(`protocol paxos refuse=nack
proposers P Q
acceptors A
schedule by-hand
P proposes red with 1
deliver all prepare
deliver all promise
Q proposes blue with 2
deliver all prepare
deliver all accept
`);
  const [first, second] = ballotsOf(trace, describe, trace.count, 0);
  assert.deepEqual([[...first!.proposes], [...second!.proposes]], [["red"], []]);
  assert.deepEqual(
    [...first!.votes.values()].map((v) => [v.accepted.size, v.reported]),
    [[0, ""]],
  );
});

test("every ballot that a quorum has accepted is marked, whatever the quorum's size", () => {
  const acceptors = ["A1", "A2", "A3", "A4", "A5"];
  const protocols = { paxos: 3, "textbook prepare-quorum=4 quorum=2": 2, "textbook quorum=4": 4 };
  for (const [protocol, quorum] of Object.entries(protocols))
    for (let votes = 1; votes <= acceptors.length; votes++) {
      const { trace, describe } = runText(`protocol ${protocol}
proposers P1 P2
acceptors A1..A5
schedule by-hand
P1 proposes tea
run
P2 proposes milk
deliver all prepare
deliver all promise
deliver accept P2 -> ${acceptors.slice(0, votes).join(" ")}
`);
      const chosen = ballotsOf(trace, describe, trace.count, 0).map((b) => [...b.chosen]);
      assert.deepEqual(chosen, [["tea"], votes >= quorum ? ["tea"] : []], `${protocol} ${votes}`);
    }
});

test("the ballot table marks exactly the values that the library's runs choose", () => {
  for (const { id, text } of library) {
    const { trace, describe } = runText(text);
    // Long logs only repeat their first slots.
    for (const slot of slotsOf(trace, trace.count).slice(0, 20)) {
      const chosen = new Set<string>();
      for (let i = 0; i < trace.count; i++)
        if (trace.note(i) === "chosen" && slotAt(trace, i) === slot) chosen.add(trace.value(i));
      const marked = ballotsOf(trace, describe, trace.count, slot).flatMap((b) => [...b.chosen]);
      assert.deepEqual(new Set(marked), chosen, `${id}, slot ${slot}`);
    }
  }
});
