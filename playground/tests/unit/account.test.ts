import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { OptionTable } from "../../src/engine/abi";
import { Deed, Kind } from "../../src/engine/core.gen";
import { readVerdict } from "../../src/engine/verdict";
import { broadcastAt } from "../../src/model/broadcast";
import { deviations } from "../../src/model/deviations";
import { keyMoments } from "../../src/model/moments";
import type { Narrator } from "../../src/model/narration";
import { expectedFailure, outcomeOf } from "../../src/model/outcome";
import { proseOf } from "../../src/model/prose";
import { hasBallots, isSingleValue, reasonAt } from "../../src/model/reasons";
import { joinDeliveries } from "../../src/model/script-edits";
import { sizesOf, withoutDescription } from "../../src/model/settings";
import type { Trace } from "../../src/model/trace";
import { landingPosition } from "../../src/state/landing";
import { originOf, trustedHeading } from "../../src/state/origin";
import type { RunState } from "../../src/state/run";
import { core, library, narrate, runText, seeded } from "./library";
import { checkMoments } from "./moment-checks";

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

/** Asks the checker whether claims hold at the end of a scenario's first run. */
function confirm(text: string, claims: string[]): void {
  const lines = text.split("\n");
  const secondCase = lines.flatMap((line, i) => (line.startsWith("case ") ? [i] : []))[1];
  const first = lines
    .slice(0, secondCase)
    .join("\n")
    .replace(/^control .*?(?=^case |(?!.))/gms, "");
  const asked = `${first}\n${claims.map((claim) => `expect ${claim}\n`).join("")}`;
  const answers = runText(asked).verdict.expectations.filter(
    (e) => e.line > first.split("\n").length,
  );
  assert.deepEqual(
    answers.map((e) => e.met),
    claims.map(() => true),
    asked,
  );
}

/** Translates the sentences about a safe run into claims of the scenario language. */
function claimsIn(sentences: string): string[] {
  const chosen = /^Only (.*?) is chosen/.exec(sentences)?.[1];
  const down = /At the end, (.*) (is|are) down/.exec(sentences)?.[1]?.split(/, | and /) ?? [];
  return [
    ...(chosen ? [`chosen ${chosen}`, "chosen-once"] : []),
    ...(sentences.startsWith("No value") ? ["nothing chosen"] : []),
    ...down.map((name) => `${name.replace("node ", "")} is down`),
  ];
}

/** Checks the captions of a run against its quorums and its votes, and returns their number. */
function checkReasons(narrator: Narrator, text: string): number {
  const { trace, describe } = narrator;
  const acceptors = describe.nodes.filter((n) => /acceptor|server/.test(n.roles.join())).length;
  const votes = new Set<string>();
  let count = 0;
  for (let i = 0; i < trace.count; i++) {
    if (trace.kind(i) === Kind.Accept)
      votes.add(`${narrator.node(trace.node(i))} ${trace.value(i)}`);
    const reason = reasonAt(narrator, i);
    const quorum = /a quorum \((.*?)\)/.exec(reason)?.[1]?.split(/, | and /);
    if (quorum)
      assert.equal(quorum.length, sizesOf(describe.code!.options, acceptors).votes, text);
    const [, value, reporter] =
      /adopts (\S+?)(?: instead .*?)?, because (.*?) reported/.exec(reason) ?? [];
    if (value && !text.includes("forge "))
      assert.ok(votes.has(`${reporter} ${value}`), reason + text);
    if (reason) count++;
  }
  return count;
}

test("the checker confirms what recipients read about randomly changed scenarios", (t) => {
  const random = seeded();
  const seen = { violated: 0, safe: 0, claims: 0, reasons: 0 };
  for (const entry of library) {
    let { text } = entry;
    let { trace } = runText(text);
    if (trace.count > 3000) continue;
    const claimed: [string, string[]][] = [];
    for (let changes = 0; changes < 3; changes++) {
      text = changeAtRandom(text, trace, random);
      if (text === entry.text) continue;
      const { title, about } = headingOf(text);
      assert.deepEqual([title, about], [`A variation of ${entry.id}`, ""]);
      const narrator = narrate(text);
      trace = narrator.trace;
      const verdict = readVerdict(core);
      const outcome = outcomeOf(narrator, verdict);
      const broken = verdict.checks.filter((check) => check.status === "breaks");
      assert.equal(outcome.text.includes("No safety check fails"), !broken.length, text);
      const said = outcome.text.toLowerCase();
      if (broken.length)
        assert.ok(
          broken.some((c) => said.startsWith(c.detail.toLowerCase())),
          said + text,
        );
      const claims = outcome.violated ? [] : claimsIn(outcome.text);
      if (claims.length) claimed.push([text, claims]);
      seen[outcome.violated ? "violated" : "safe"]++;
      seen.claims += claims.length;
      if (isSingleValue(narrator.describe)) seen.reasons += checkReasons(narrator, text);
      if (hasBallots(narrator.describe)) checkMoments(narrator, text);
    }
    // This comes last, because it opens other runs in the core.
    for (const [variation, claims] of claimed) confirm(variation, claims);
  }
  t.diagnostic(JSON.stringify(seen));
  assert.ok(Math.min(...Object.values(seen)) > 50, JSON.stringify(seen));
});

/** Returns a run with many ballots and faults, of which some steps are skipped. */
function buildAtRandom(protocol: string, random: (below: number) => number): string {
  const steps = Array.from({ length: 70 }, () => {
    const [p, a] = [`P${1 + random(3)}`, `A${1 + random(3)}`];
    const usual = [
      `${p} proposes v${p}`,
      ...["prepare", "promise", "accept", "accepted"].map((kind) => `deliver all ${kind}`),
      `deliver accept ${p} -> ${a}`,
    ];
    const faults = [`restart ${a}`, `restart ${a}`, `restart ${p}`, `wipe ${a}\nrestart ${a}`];
    return `try ${random(10) ? usual[random(usual.length)] : faults[random(faults.length)]}\n`;
  });
  const setup = "proposers P1..P3\nacceptors A1..A3\nschedule by-hand";
  return `protocol ${protocol}\n${setup}\n${steps.join("")}`;
}

test("the events confirm what recipients read about rejections, learners and restarts", () => {
  const random = seeded();
  const rules = ["disk=none", "disk=n_a,v_a", "wiped=votes", "believe=yes", "accept=equal"];
  let all = "";
  for (const protocol of ["paxos", ...rules.map((rule) => `textbook ${rule}`)])
    for (let runs = 0; runs < 6; runs++) {
      const text = buildAtRandom(protocol, random);
      const said = checkMoments(narrate(text), text);
      if (protocol === "paxos")
        assert.doesNotMatch(said, /A\d restarts, and has forgotten|believes/);
      if (protocol.endsWith("none")) assert.doesNotMatch(said, /from its disk/);
      all += said;
    }
  for (const words of [
    "rejects",
    "learns",
    "forgotten",
    "from its disk",
    "ignores",
    "having forgotten",
  ])
    assert.ok(all.includes(words), words);
});

test("the outcome counts the commands that got a reply", () => {
  const text =
    "protocol single-server\nservers S1\nclients C1\nC1 sends m1\nat 1s crash S1\nC1 sends m2\n";
  assert.match(
    outcomeOf(narrate(text), readVerdict(core)).text,
    /replies to 1 of their 2 commands/,
  );
});

test("captions follow the quorums and the rules of the run", () => {
  const story = (options: string) =>
    keyMoments(narrate(twoBallots(options)), 9)
      .map((m) => m.text)
      .join(" ");
  assert.match(
    story(""),
    /tea is chosen.*\(A1 and A2\).*adopts tea instead of its own milk, because A2/,
  );
  assert.match(story("quorum=1"), /tea is chosen.*\(A1\)/);
  assert.doesNotMatch(story("quorum=1"), /adopts/);
  assert.match(
    story("quorum=1"),
    /A3 had not voted when it promised. A1 and A2 accepted tea .* are not in this quorum/,
  );
  assert.doesNotMatch(story("quorum=3"), /chosen/);
  assert.doesNotMatch(story("report=no"), /adopts|reported/);
  assert.doesNotMatch(story("adopt=lowest"), /highest/);
  assert.match(story("adopt=none"), /keeps its own value milk, although A2/);
});

test("the account of a duel names all who reject, the retry, and what is missing", () => {
  const steps = "deliver accept P1 -> A1 A2 A3\nP1 proposes tea\n";
  const narrator = narrate(twoBallots("").replace("deliver accept P1 -> A1 A2\n", "") + steps);
  assert.deepEqual(
    keyMoments(narrator, 9)
      .slice(2)
      .map((m) => m.text),
    [
      "A1 rejects ballot 1 from P1, because it has promised ballot 2. A2 and A3 refuse it too.",
      "P1 proposes tea in a new attempt, ballot 3.",
    ],
  );
  assert.match(outcomeOf(narrator, readVerdict(core)).text, /ballot 3 .* 0 of the 2 promises/);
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
