import assert from "node:assert/strict";
import { test } from "node:test";
import { Attempt } from "../../src/learn/ballot-attempt";
import { generate, VALUES } from "../../src/learn/ballot-situation";
import { runText } from "./library";

const SITUATIONS = process.env.SYNOD_SOAK ? 200 : 40;

const begin = (seed: number) => new Attempt(generate(seed), async (text) => runText(text));

/** Checks that a decision is explained as a mistake, and changes nothing. */
async function refused(attempt: Attempt, decide: () => unknown, why: RegExp): Promise<void> {
  const { step, scenario } = attempt;
  await decide();
  assert.match(attempt.objection, why, scenario);
  assert.deepEqual([attempt.step, attempt.scenario], [step, scenario]);
}

/** Waits for three acceptors, and checks that the phase can end neither sooner nor later. */
async function gather(attempt: Attempt, verb: string, end: () => unknown): Promise<void> {
  const agreed = () => attempt.inbox.filter((r) => r.text.startsWith(verb)).map((r) => r.from);
  while (new Set(agreed()).size < 3) {
    const repeated = new Set(agreed()).size < agreed().length;
    await refused(attempt, end, repeated ? /counts once/ : /you need a majority/);
    await attempt.wait();
    assert.equal(attempt.objection, "");
  }
  await refused(attempt, () => attempt.wait(), /already a majority/);
  await end();
}

test("the exercise accepts exactly the decisions that the course teaches", async () => {
  const reportedValues = new Set<number>();
  const chosenBefore = new Set<boolean>();
  for (let seed = 1; seed <= SITUATIONS; seed++) {
    const attempt = begin(seed * 7919);
    const { latest } = attempt.situation;
    const next = latest - (latest % 3) + 3;
    await refused(attempt, () => attempt.prepare(next + 1), /belongs to Ann/);
    if (next > 3) await refused(attempt, () => attempt.prepare(next - 3), /would refuse/);
    await attempt.prepare(seed % 2 ? next : 999);
    await gather(attempt, "promises", () => attempt.endPhase1());

    const votes = attempt.inbox
      .flatMap(({ text }) => [...text.matchAll(/the (\w+) from ballot (\d+)/g)])
      .sort((a, b) => Number(b[2]) - Number(a[2]))
      .map((match) => match[1]!);
    const right = votes[0] ?? "fee";
    for (const wrong of VALUES.filter((value) => value !== right)) {
      const why = votes.includes(wrong) ? /is higher/ : /No promise reports/;
      await refused(attempt, () => attempt.propose(wrong), why);
    }
    await attempt.propose(right);
    await gather(attempt, "accepts", () => attempt.announce());

    assert.equal(attempt.step, "done");
    assert.ok(runText(`${attempt.scenario}expect You.value = ${right}\n`).verdict.passed);
    reportedValues.add(new Set(votes).size);
    chosenBefore.add(attempt.outcome.includes("already chosen"));
  }
  assert.deepEqual(reportedValues, new Set([0, 1, 2]));
  assert.equal(chosenBefore.size, 2);
});

test("an invalid ballot number is refused, and does not count as a mistake", async () => {
  const attempt = begin(1);
  for (const number of [0, -3, 4.5, 1002, Number.NaN, Infinity])
    await refused(attempt, () => attempt.prepare(number), /whole number from 1 to 999/);
  assert.equal(attempt.mistakes, 0);
});
