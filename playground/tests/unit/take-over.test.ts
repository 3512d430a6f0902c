import assert from "node:assert/strict";
import { test } from "node:test";
import type { OptionTable } from "../../src/engine/abi";
import { type Deed, Kind } from "../../src/engine/core.gen";
import { describedFailure, fatalEnd } from "../../src/model/failure";
import { withActionsInPlace, withoutSteps } from "../../src/model/script-edits";
import { onProductionCore, withProposer } from "../../src/model/settings";
import type { Trace } from "../../src/model/trace";
import { stepsSoFar } from "../../src/shell/take-over";
import type { RunState } from "../../src/state/run";
import { core, library, runText } from "./library";

const SETUP = "protocol paxos\nproposers P1 P2\nacceptors A1 A2 A3\nschedule by-hand\n";
const RUN = `${SETUP}P1 proposes tea
deliver prepare P1 -> A1 A2 A3
try deliver promise A1 A2 A3 -> P1
deliver accept P1 -> A1 A2
at event 12 crash A3
`;

async function statement(deed: Deed, event: number, subject: number): Promise<string> {
  core.call("statement", deed, event, subject);
  return core.out();
}

/** Lists the deliveries and crashes among the first `count` events. */
function inputsOf(trace: Trace, count = trace.count): string[] {
  return [...Array(count).keys()]
    .filter((i) => trace.kind(i) === Kind.Deliver || trace.kind(i) === Kind.Crash)
    .map((i) => `${trace.kind(i)} ${trace.type(i)} ${trace.from(i)} ${trace.node(i)}`);
}

test("a run can be cut off after any event, and loses the search's claims", async () => {
  const text = describedFailure(
    `${RUN}run\nopen here\nexpect breaks agree\n`,
    fatalEnd("agree", "it fails"),
  );
  for (let position = runText(text).trace.count; position >= 0; position--) {
    const { trace } = runText(text);
    const cut = await stepsSoFar({ text, trace, position, case: 0 } as RunState, { statement });
    assert.deepEqual(inputsOf(runText(cut).trace), inputsOf(trace, position), cut);
    assert.doesNotMatch(cut, /expect|fails|goes wrong/);
  }
});

test("the library's counterexamples keep their events when they are taken over", async () => {
  const cases = {
    "B-14": 0,
    "L-04": 2,
    "E-25": 0,
    "B-19": 0,
    "B-20": 0,
    "B-16": 0,
    "B-22": 0,
    "B-06": 0,
    "B-11": 0,
    "B-21": 0,
    "B-18": 2,
  };
  for (const [id, chosen] of Object.entries(cases)) {
    const { text } = library.find((e) => e.id === id)!;
    const { trace } = runText(text, chosen);
    const state = { text, trace, position: trace.count, case: chosen } as RunState;
    const plain = await stepsSoFar(state, { statement }, "Mine");
    assert.deepEqual(inputsOf(runText(plain).trace), inputsOf(trace), plain);
    assert.doesNotMatch(plain, /^(expect|case|control|cites|about|note) /m);
  }
});

test("an action keeps its place when a rule renumbers the events", () => {
  const { trace } = runText(RUN);
  const changed = withActionsInPlace(RUN, trace).replace("paxos", "textbook disk=none");
  assert.deepEqual(inputsOf(runText(changed).trace), inputsOf(trace));
});

test("starting again keeps only the setup", () => {
  assert.equal(withoutSteps(`title T\n${RUN}disk A1 lies\ntimeout P1\n`), SETUP);
});

test("a run returns to the production core when no option needs the teaching model", () => {
  core.call("options");
  const table = core.json() as OptionTable;
  for (const [before, after] of [
    ["textbook", "paxos"],
    ["textbook refuse=nack quorum=2", "paxos refuse=nack"],
    ["textbook quorum=1", "textbook quorum=1"],
    ["textbook adopt=none", "textbook adopt=none"],
  ] as const) {
    const shown = { text: SETUP.replace("paxos", before), case: 0, control: -1 };
    assert.equal(onProductionCore(shown, table), SETUP.replace("paxos", after));
  }
});

test("a proposer that was removed comes back under its name", () => {
  const shown = { text: `${SETUP}# P3 proposes juice\n`, case: 0, control: -1 };
  assert.match(withProposer(shown, 1).text, /^proposers P1 P2 P3$/m);
});
