// Explains the learner's mistakes and the outcome of the ballot, using the facts of the run.

import type { Observation, Reply } from "./ballot-observe";
import { ACCEPTORS } from "./ballot-situation";

const list = new Intl.ListFormat("en-GB");

function senders(replies: Reply[], kind: string): string[] {
  return replies.filter((reply) => reply.kind === kind).map((reply) => reply.from);
}

export function ballotTooLow(ballot: number, { replies }: Observation): string {
  return (
    `${list.format(senders(replies, "nack"))} would refuse ballot ${ballot}, because they have ` +
    "promised a higher one. That leaves no majority for you."
  );
}

export function tooEarly({ replies }: Observation, kind: "promise" | "accepted"): string {
  const all = senders(replies, kind);
  const distinct = new Set(all).size;
  const verb = kind === "promise" ? "promised" : "accepted in";
  const sentences = [
    `As far as you know, ${distinct || "none"} of the ${ACCEPTORS.length} acceptors ` +
      `${distinct > 1 ? "have" : "has"} ${verb} your ballot, and you need a majority.`,
  ];
  const repeated = all.find((name, i) => all.indexOf(name) < i);
  if (repeated) sentences.push(`${repeated}'s reply arrived twice, but it counts once.`);
  for (const name of senders(replies, "nack")) sentences.push(`${name} refused.`);
  sentences.push(
    kind === "promise"
      ? "The others could have chosen a value that you have not heard of."
      : "Promises, and votes in other ballots, do not count.",
  );
  return sentences.join(" ");
}

export function tooLate({ replies }: Observation, kind: "promise" | "accepted"): string {
  return (
    `${list.format(new Set(senders(replies, kind)))} are already a majority. Waiting is safe, ` +
    "but the others may never answer."
  );
}

export function wrongValue(value: string, { replies, proposal }: Observation): string {
  const reported = (wanted: string): number =>
    Math.max(...replies.map(({ vote }) => (vote?.value === wanted ? vote.ballot : 0)));
  if (!reported(proposal))
    return "No promise reports a vote, so nothing is chosen yet. You can propose your own value.";
  if (!reported(value))
    return (
      `No promise reports the ${value}, but there is a vote in ballot ${reported(proposal)}. ` +
      "That ballot may have chosen its value, with the acceptors that you have not heard from."
    );
  return (
    `The ${value} is reported from ballot ${reported(value)}, but ballot ${reported(proposal)} ` +
    "is higher, and may have chosen its value. The number of reports does not matter."
  );
}

export function outcome(ballot: number, { replies, proposal, chosenIn }: Observation): string {
  if (chosenIn !== ballot)
    return `Ballot ${chosenIn} had already chosen the ${proposal}, and your ballot has kept it.`;
  if (replies.some((reply) => reply.vote))
    return (
      `Your ballot has chosen the ${proposal}. Nothing had been chosen before, but a proposer ` +
      "does not need to find that out."
    );
  return `No promise reported a vote, so your ballot has chosen your own value, the ${proposal}.`;
}
