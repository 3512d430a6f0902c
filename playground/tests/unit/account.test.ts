import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { OptionTable } from "../../src/engine/abi";
import { Deed, Kind } from "../../src/engine/core.gen";
import { readVerdict } from "../../src/engine/verdict";
import { broadcastAt } from "../../src/model/broadcast";
import { deviations } from "../../src/model/deviations";
import { expectedFailure } from "../../src/model/outcome";
import { proseOf } from "../../src/model/prose";
import { captionInStep, isIdle, lastThatMattered, staysOut } from "../../src/model/reasons";
import { joinDeliveries } from "../../src/model/script-edits";
import { withoutDescription } from "../../src/model/settings";
import type { Trace } from "../../src/model/trace";
import { landingPosition } from "../../src/state/landing";
import { originOf, trustedHeading } from "../../src/state/origin";
import type { RunState } from "../../src/state/run";
import { core, library, narrate, runText, seeded } from "./library";

function headingOf(text: string, isControl = false) {
  const written = { title: proseOf(text, "title"), about: proseOf(text, "about") };
  return trustedHeading(written, library, text, isControl);
}

const twoBallots = (options: string) => `protocol textbook ${options}
proposers P1 P2
acceptors A1 A2 A3
schedule by-hand
P1 proposes tea
deliver prepare P1 -> A1 A2 A3
deliver promise A1 A2 A3 -> P1
deliver accept P1 -> A1 A2
P2 proposes milk
deliver prepare P2 -> A1 A2 A3
deliver promise A3 A2 A1 -> P2
`;

function record(text: string, line: string, event: number): string {
  assert.equal(core.call("record", core.input(`${line}\n${text}`), 0, event), 1, core.out());
  return (core.json() as { text: string }).text;
}

/** Applies a random action to the core's open run. It may be impossible, and change nothing. */
function changeAtRandom(text: string, trace: Trace, random: (below: number) => number): string {
  const sends = [...Array(trace.count).keys()].filter((i) => trace.kind(i) === Kind.Send);
  const event = sends[random(sends.length)];
  if (event === undefined) return text;
  const deeds = [
    Deed.Lose,
    Deed.Lose,
    Deed.Hold,
    Deed.Deliver,
    Deed.Duplicate,
    Deed.Crash,
    Deed.Wipe,
  ];
  const deed = deeds[random(deeds.length)]!;
  const onNode = deed === Deed.Crash || deed === Deed.Wipe;
  core.call("statement", deed, event, onNode ? trace.to(event) : trace.message(event));
  return core.out() ? record(text, core.out(), event) : text;
}

test("a randomly changed scenario gets a new heading, and the outcome of its own run", () => {
  const random = seeded();
  const seen = { violated: 0, safe: 0 };
  for (const entry of library) {
    const { trace } = runText(entry.text);
    const text = trace.count > 3000 ? entry.text : changeAtRandom(entry.text, trace, random);
    if (text === entry.text) continue;
    const { title, about } = headingOf(text);
    assert.deepEqual([title, about], [`A variation of ${entry.id}`, ""]);

    const { outcome } = narrate(text).account!;
    const isBroken = readVerdict(core).checks.some((check) => check.status === "breaks");
    assert.deepEqual([outcome.violated, !outcome.reassurance], [isBroken, isBroken], text);
    seen[isBroken ? "violated" : "safe"]++;
  }
  assert.ok(Math.min(seen.violated, seen.safe) > 20, JSON.stringify(seen));
});

test("the last event of a step has the reason of any event in that step", () => {
  const narrator = narrate(twoBallots(""));
  const { trace, account } = narrator;
  const adoption = account!.captions.at(-1)!;
  assert.ok(adoption.isReason && adoption.event < trace.count - 1);
  assert.equal(captionInStep(narrator, adoption.event, true), adoption.text);
  assert.equal(captionInStep(narrator, adoption.event + 1, true), "");
  assert.equal(captionInStep(narrator, trace.count - 1, true), adoption.text);
  assert.equal(captionInStep(narrator, trace.count - 1, false), "");
});

test("a heartbeat leaves the last event that mattered in the caption", () => {
  const log =
    "protocol multi-paxos\nservers S1..S3\nclients C1\nS1 leads\nC1 sends a\nrun 300ms\n";
  const captionsOfIdleEnd = (text: string) => {
    const narrator = narrate(text);
    const last = Array.from({ length: 12 }, (_, k) => narrator.trace.count - 1 - k);
    assert.ok(last.every((i) => isIdle(narrator, i)));
    return { narrator, captions: [...new Set(last.map((i) => lastThatMattered(narrator, i)))] };
  };

  const { narrator, captions } = captionsOfIdleEnd(log);
  const choice = narrator.account!.captions.at(-1)!;
  assert.equal(narrator.trace.note(choice.event), "chosen");
  assert.ok(!isIdle(narrator, choice.event));
  assert.deepEqual(captions, [choice.text]);
  assert.deepEqual(captionsOfIdleEnd(`${log}note "Done."\nrun 300ms\n`).captions, ["Done."]);
});

test("a node stays out of all ballots from the loss of its disk on", () => {
  const narrator = narrate(`${twoBallots("")}wipe A1\nrestart A1\n`);
  const [a1, a2, end] = [2, 3, narrator.trace.count];
  assert.deepEqual(
    [staysOut(narrator, a1, 1), staysOut(narrator, a1, end), staysOut(narrator, a2, end)],
    [false, true, false],
  );
});

test("a caption names all recipients of a broadcast, and all senders of its replies", () => {
  const narrator = narrate(twoBallots(""));
  const captions = Array.from({ length: narrator.trace.count }, (_, i) =>
    broadcastAt(narrator, i),
  );
  assert.deepEqual(captions.filter(Boolean).slice(0, 8), [
    "P1 sends prepare to A1 and A2.",
    "P1 sends prepare to A1, A2 and A3.",
    "A1 and A2 receive prepare from P1.",
    "A1 and A2 send promise to P1.",
    "A1, A2 and A3 receive prepare from P1.",
    "A1, A2 and A3 send promise to P1.",
    "P1 receives promise from A1 and A2.",
    "P1 sends accept to A1 and A2.",
  ]);
});

test("the checker confirms the failure that a variation attributes to its original", () => {
  const failing = library.filter((entry) => expectedFailure(entry.text));
  assert.ok(failing.length > 20);
  for (const { id, text } of failing) {
    runText(text);
    const broken = readVerdict(core).checks.filter((check) => check.status === "breaks");
    const wanted = expectedFailure(text).startsWith("two values") ? /chosen-once/ : /./;
    assert.match(broken.map((check) => check.name).join(), wanted, id);
  }
});

test("every option that changes a rule has a sentence", () => {
  core.call("options");
  const table = core.json() as OptionTable;
  const correct = /^(joiner=|reads=(round|lease|anywhere)|taken=snapshot)/;
  const named = (protocol: string) =>
    deviations(runText(`protocol ${protocol}\nservers S1..S3\n`).describe);
  for (const protocol of ["textbook", "textbook-log"]) {
    assert.deepEqual(named(protocol), []);
    for (const { name, values } of table[protocol]!) {
      const shared = table.paxos!.find((o) => o.name === name)?.values ?? [];
      for (const value of values.slice(1).filter((v) => !shared.includes(v))) {
        const option = `${name}=${value.replace("N", "1")}`;
        const advice = `${option} needs a sentence in src/model/deviations.ts`;
        assert.equal(named(`${protocol} ${option}`).length, correct.test(option) ? 0 : 1, advice);
      }
    }
  }
  assert.match(named("textbook quorum=1 prepare-quorum=3").join(), /still overlap/);
  assert.deepEqual(named("textbook quorum=2"), []);
});

test("a changed scenario keeps only its author's text, as in previews", () => {
  const cases = JSON.parse(readFileSync("links/testdata/headings.json", "utf8")) as {
    edits: [string, string][];
    control?: boolean;
    title: string;
    own?: string;
  }[];
  for (const { edits, control, title, own } of cases) {
    let { text } = library.find((e) => e.id === "B-14")!;
    for (const [old, replacement] of edits) text = text.replace(old, replacement);
    const heading = headingOf(text, control);
    assert.deepEqual([heading.title, heading.about], [title, own ?? proseOf(text, "about")]);
  }
});

test("a scenario's origin is known without its descriptions", () => {
  for (const { id, text } of library)
    assert.equal(originOf(library, withoutDescription(text, text))?.id, id);
  assert.equal(originOf(library, `cites M-20\n${twoBallots("")}`), undefined);
});

test("deliveries are joined only if the line selects the same messages", () => {
  const lines = (...parts: string[]) => parts.map((part) => `deliver accept ${part}`);
  assert.deepEqual(
    joinDeliveries(lines("#1 P -> A", "#1 P -> B", "#1 Q -> B", "#1 R -> B", "#2 S -> B")),
    lines("#1 P -> A B", "#1 Q R -> B", "#2 S -> B"),
  );
});

test("after an edit, the playhead shows its effect", () => {
  const text = twoBallots("");
  const before = runText(text).trace;
  const land = (edited: string): [number, Kind] => {
    const { trace } = runText(edited);
    const position = landingPosition(
      { trace } as RunState,
      { at: "edit", from: 2, before },
      true,
    );
    return [position, trace.kind(position - 1)];
  };
  assert.equal(land(`title New\n${text}`)[0], 2);
  assert.equal(land(`${text}crash A1\n`)[1], Kind.Crash);
  assert.equal(land(text.replace("P2 proposes", "crash P1\nP2 proposes"))[1], Kind.Crash);
});

test("a run with its own heading is the author's, even if the library has the same steps", () => {
  const { text } = library.find((e) => e.id === "X-25")!;
  assert.ok(headingOf(text).fromLibrary);
  const own = `title My question\n${text.replace(/^(title|about|cites) .*\n/gm, "")}`;
  assert.deepEqual(headingOf(own), { title: "My question", about: "" });
});
