import assert from "node:assert/strict";
import { test } from "node:test";
import { worstViolation } from "../../src/model/failure";
import { missingRule } from "../../src/model/missing-rule";
import { keyMoments } from "../../src/model/moments";
import { narrate, seeded } from "./library";
import { checkMoments } from "./moment-checks";

const scenario = (options: string, steps: string[]) =>
  `protocol textbook ${options}\nproposers P1..P3\nacceptors A1..A3\nschedule by-hand\n` +
  `${steps.join("\n")}\n`;

const phase1 = (proposer: string, acceptors: string) => [
  `deliver prepare ${proposer} -> ${acceptors}`,
  `deliver promise ${acceptors} -> ${proposer}`,
];
const TEA = ["P1 proposes tea", ...phase1("P1", "A1 A2")];
const TEA_IS_CHOSEN = "deliver accept P1 -> A1 A2";
const MILK = ["P2 proposes milk", ...phase1("P2", "A2 A3")];
const MILK_IS_CHOSEN = "deliver accept P2 -> A2 A3";

const FAILURES: [options: string, steps: string[], cause: string, remedy: string][] = [
  [
    "phase1=skip",
    ["P1 proposes tea", TEA_IS_CHOSEN, "P2 proposes milk", MILK_IS_CHOSEN],
    "P2 skips phase 1, and asks for votes for milk in ballot 2. " +
      "No promise reports that A1 and A2 accepted tea in ballot 1.",
    "P2 would have heard of tea, and proposed it.",
  ],
  [
    "phase1=skip",
    ["P1 proposes tea", "P2 proposes milk", TEA_IS_CHOSEN, MILK_IS_CHOSEN],
    "P2 skips phase 1, and asks for votes for milk in ballot 2.",
    "P2 would have either heard of tea or blocked ballot 1.",
  ],
  [
    "accept=any",
    [...TEA, ...MILK, TEA_IS_CHOSEN, MILK_IS_CHOSEN],
    "A2 accepts tea in ballot 1, although it had promised ballot 2.",
    "A2 would have rejected ballot 1.",
  ],
  [
    "report=no",
    [...TEA, TEA_IS_CHOSEN, ...MILK, MILK_IS_CHOSEN],
    "A2 promises ballot 2 without mentioning its vote for tea in ballot 1.",
    "A2 would have told P2 about tea.",
  ],
  [
    "adopt=none",
    [...TEA, TEA_IS_CHOSEN, ...MILK, MILK_IS_CHOSEN],
    "P2 keeps its own value milk, although A2 reported accepting tea in ballot 1.",
    "P2 would have proposed tea.",
  ],
  [
    // P1 counts a promise twice as well, which does no harm.
    "tally=messages",
    [
      "P1 proposes tea",
      "duplicate prepare P1 -> A1",
      ...phase1("P1", "A1"),
      ...phase1("P1", "A1"),
      TEA_IS_CHOSEN,
      "P2 proposes milk",
      "deliver prepare P2 -> A3",
      "duplicate promise A3 -> P2",
      "deliver all promise",
      MILK_IS_CHOSEN,
    ],
    "P2 gets its quorum only by counting A3's promise twice.",
    "P2 would have waited for another acceptor.",
  ],
  [
    "disk=none",
    [...TEA, ...MILK, "restart A3", "restart A2", TEA_IS_CHOSEN, MILK_IS_CHOSEN],
    "A2 restarts, and has forgotten its promise for ballot 2.",
    "A2 would have remembered its promise, and rejected ballot 1.",
  ],
  [
    "disk=none",
    [...TEA, TEA_IS_CHOSEN, "restart A1", "restart A2", ...MILK, MILK_IS_CHOSEN],
    "A2 restarts, and has forgotten its promise for ballot 1 and its vote for tea in ballot 1.",
    "A2 would have remembered its vote.",
  ],
  [
    "raises=no",
    [
      ...TEA,
      "P2 proposes milk",
      ...phase1("P2", "A1 A2"),
      "deliver accept P2 -> A2 A3",
      "deliver accept P1 -> A3",
      "P3 proposes juice",
      ...phase1("P3", "A1 A3"),
      "deliver accept P3 -> A1 A3",
    ],
    "A3 accepts tea in ballot 1, which overwrites its newer vote for milk in ballot 2.",
    "A3 would have rejected ballot 1.",
  ],
];

test("the account marks the step that needed the missing rule, and no harmless one", () => {
  for (const [options, steps, cause, remedy] of FAILURES) {
    const text = scenario(options, steps);
    const narrator = narrate(text);
    const marked = keyMoments(narrator, 2).filter((moment) => moment.remedy);
    assert.deepEqual(
      marked.map((moment) => [moment.text, moment.remedy]),
      [[cause, remedy]],
    );
    // The page states the outcome above the list, which ends with the second choice.
    const account = checkMoments(narrator, text);
    assert.doesNotMatch(account, /Two values|the higher ballot/);
    // Only the first rule's account may suggest that an acceptor has ignored its promise.
    assert.equal(/although it had promised/.test(account), options === "accept=any", account);
    assert.match(account, /is chosen too, [^\n]*$/);
  }
});

test("no rule is blamed for a safe run, for small quorums, or for a wiped disk", () => {
  const wipe = ["wipe A2", "restart A2"];
  for (const text of [
    scenario("report=no", [...TEA, "deliver accept P1 -> A2", ...MILK, MILK_IS_CHOSEN]),
    scenario("quorum=1 prepare-quorum=2 accept=any", [
      ...TEA,
      "deliver accept P1 -> A1",
      ...MILK,
      MILK_IS_CHOSEN,
    ]),
    scenario("wiped=votes disk=n_h,n_a,v_a", [...TEA, TEA_IS_CHOSEN, ...wipe, ...MILK]),
  ])
    assert.equal(missingRule(narrate(text)), undefined, text);
});

test("consecutive losses share a line", () => {
  const steps = ["P1 proposes tea", "lose prepare P1 -> A2 A3", "deliver prepare P1 -> A1"];
  const narrator = narrate(scenario("", [...steps, "lose promise A1 -> P1", "crash A1"]));
  assert.deepEqual(
    keyMoments(narrator, 9).map((moment) => moment.text),
    [
      "P1 proposes tea.",
      "3 messages are lost: prepare from P1 to A2 and A3; promise from A1 to P1.",
      "A1 crashes.",
    ],
  );
});

/** Returns the steps of one ballot, which reaches only some acceptors and meets random faults. */
function randomBallot(p: string, random: (below: number) => number): string[] {
  const anyone = () => `A${1 + random(3)}`;
  const sometimes = (step: string) => (random(3) ? [] : [step]);
  const promise = (a: string) => [
    `deliver prepare ${p} -> ${a}`,
    ...(random(2) ? [`duplicate promise ${a} -> ${p}`] : []),
    ...Array(2).fill(`deliver promise ${a} -> ${p}`),
    ...sometimes(`restart ${random(6) ? anyone() : p}`),
  ];
  const vote = (a: string) => [
    `${random(6) ? "deliver" : "lose"} accept ${p} -> ${a}`,
    ...sometimes(`duplicate accepted ${a} -> ${p}`),
    ...sometimes(`deliver accepted ${a} -> ${p}`),
    ...sometimes(`deliver accepted ${a} -> ${p}`),
  ];
  const shuffled = () => ["A1", "A2", "A3", "A1", "A2"].slice(random(3)).slice(0, 3);
  return [
    `${p} proposes v${random(9)}`,
    ...shuffled().flatMap(promise),
    ...shuffled()
      .slice(random(4) ? 1 : 0)
      .flatMap(vote),
  ];
}

/** Interleaves four ballots, in stretches of a few steps. */
function randomSteps(random: (below: number) => number): string[] {
  const ballots = ["P1", "P2", "P3", "P1"].map((p) => randomBallot(p, random));
  const steps: string[] = [];
  while (ballots.some((ballot) => ballot.length))
    steps.push(...ballots[random(ballots.length)]!.splice(0, 1 + random(24)));
  return steps.map((step) => `try ${step}`);
}

const REMEDIES = {
  "accept=any": /would have rejected/,
  "report=no": /would have told/,
  "adopt=none": /would have proposed/,
  "tally=messages": /would have waited/,
  "disk=none": /would have remembered/,
  "phase1=skip": /would have (either )?heard of/,
};

test("every random run that chooses two values names its one missing rule, once", (t) => {
  const random = seeded();
  for (const [option, words] of Object.entries(REMEDIES)) {
    let failures = 0;
    for (let runs = 0; runs < (process.env.SYNOD_SOAK ? 300 : 25); runs++) {
      const text = scenario(option, randomSteps(random));
      const narrator = narrate(text);
      checkMoments(narrator, text);
      const marked = keyMoments(narrator, Infinity).filter((moment) => moment.remedy);
      const worst = worstViolation(narrator.trace);
      if (worst < 0) assert.deepEqual(marked, [], text);
      if (worst < 0 || narrator.trace.note(worst) !== "chosen-once") continue;

      failures++;
      assert.equal(marked.length, 1, text);
      assert.match(marked[0]!.remedy!, words, text);
      assert.equal(marked[0]!.event, missingRule(narrator)!.event, text);
      assert.ok(marked[0]!.event < worst, text);
    }
    t.diagnostic(`${option}: ${failures} failed runs`);
    assert.ok(failures > 0, option);
  }
});

test("the account of a random run stays true if several rules are changed", () => {
  const random = seeded();
  const others = ["raises=no", "keep=highest", "stale=counted", "answer=at-least", "echo=no"];
  const all = [...Object.keys(REMEDIES), ...others];
  for (let runs = 0; runs < (process.env.SYNOD_SOAK ? 500 : 25); runs++) {
    const text = scenario(all.filter(() => !random(3)).join(" "), randomSteps(random));
    const narrator = narrate(text);
    checkMoments(narrator, text);
    const marked = keyMoments(narrator, Infinity).find((moment) => moment.remedy);
    assert.equal(marked?.event, missingRule(narrator)?.event, text);
  }
});
