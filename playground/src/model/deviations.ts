// Says in words how the rules and quorums of a run differ from those of standard Paxos.

import type { Describe } from "../engine/abi";
import { quorumFlaw } from "./failure";
import { listOf } from "./reasons";
import { type Sizes, sizesOf } from "./settings";

/** What each option does, if it changes a rule. The other options only tune a correct protocol. */
const TEXTBOOK: Record<string, string> = {
  "phase1=skip": "A proposer skips phase 1, and sends its accept without any promise",
  "numbers=counter": "Two proposers may use the same ballot number",
  "raises=no": "Accepting a ballot does not count as promising it",
  "count=across": "A learner adds up votes from different ballots",
  "report=no": "A promise does not report the value that was accepted",
  "answer=at-least": "An acceptor may promise the same ballot again, to any proposer",
  "answer=once": "An acceptor does not answer a repeated prepare",
  "answer-against=accepted": "A prepare is compared with the last vote instead of the promise",
  "accept=equal": "An acceptor accepts only the exact ballot that it has promised",
  "accept=literal": "Only a prepare raises an acceptor's promise; accepting a ballot does not",
  "accept=above": "An acceptor accepts only ballots above its promise",
  "accept=any": "An acceptor accepts a ballot even if it has promised a higher one",
  "keep=highest": "An acceptor keeps its vote with the highest ballot, rather than its last",
  "ballots=one": "An acceptor keeps one ballot number for both its promise and its vote",
  "recall=promise": "After a restart, an acceptor's vote no longer counts as a promise",
  "wiped=votes": "A node that has lost its disk votes again",
  "adopt=any": "A proposer adopts the first reported value instead of the highest ballot's",
  "adopt=lowest": "A proposer adopts the value of the lowest reported ballot, not the highest",
  "adopt=none": "A proposer does not adopt a reported value, and keeps its own",
  "believe=yes": "A proposer treats any reported value as chosen",
  "tally=messages": "A duplicated reply counts twice toward a quorum",
  "stale=counted": "A proposer counts promises that were made for another ballot",
  "echo=no": "A proposer cannot recognize replies to requests from before its restart",
  "count-nack=yes": "A rejection counts toward a quorum",
  "refused=failed": "A client is told that its command failed when a ballot is rejected",
  "answers=early": "An acceptor replies before its state is on disk",
};

/** The options that only tune a correct protocol, and that the production core has too. */
const TUNING: Record<string, string> = {
  "refuse=nack": "An acceptor sends a rejection instead of staying silent",
  "accept-to=responders": "A proposer sends its accept only to the acceptors that promised",
  "learn=all": "Acceptors send their votes to every node",
};

/** Says what an option of single-value Paxos does, without a period, if there is a sentence. */
export function ruleSentence(word: string): string | undefined {
  const [name, value] = word.split("=");
  if (name === "disk") return forgotten(value).slice(0, -1) || undefined;
  return TEXTBOOK[word] ?? TUNING[word];
}

const TEXTBOOK_LOG: Record<string, string> = {
  "elect=timeout": "A server starts elections even if it cannot reach a quorum",
  "parts=first": "A promise counts as soon as its first part arrives",
  "gaps=leave": "A new leader leaves gaps in the log unfilled",
  "gaps=compact": "A new leader closes gaps in the log by moving later entries",
  "commit=any": "A server treats its vote as chosen, even if it is from another ballot",
  "execute=each": "A server executes a slot without waiting for earlier slots",
  "once=no": "A command that is chosen in two slots is executed twice",
  "once=clock": "A server forgets after 100 ms that it has executed a command",
  "join=drop": "When it promises, a server drops votes that it does not know to be chosen",
  "snapshot=no-promise": "A snapshot loses the server's promise",
  "snapshot=no-votes": "A snapshot loses the server's votes",
  "snapshot=no-sessions": "A snapshot loses the record of which commands were executed",
  "members=newest": "The newest chosen members govern every slot",
  "members=appended": "A change of members takes effect before it is chosen",
  "promises=first": "A leader needs promises only from the members of its first slot",
  "reads=local": "A leader answers reads without checking that it still leads",
  "reads=any-round": "A leader answers reads on the strength of an earlier confirmation",
  "reads=late-lease": "A lease starts when the replies arrive, rather than when it is requested",
  "reads=lost-lease": "A restarted server forgets the lease that it granted",
  "reads=checked-lease": "A leader checks its lease some time before it answers a read",
  "reads=together": "Waiting reads share one reply from the leader",
  "taken=clears": "A server that catches up drops its later votes",
  "taken=any-snapshot": "A server installs a snapshot even if it is older than its own state",
  "damage=cut": "A server drops all records after a damaged one",
  "checksum=no": "A corrupted message is processed instead of dropped",
};

const RULES: Record<string, Record<string, string>> = {
  paxos: {},
  textbook: TEXTBOOK,
  "textbook-log": TEXTBOOK_LOG,
  "multi-paxos": {
    "reads=local": "A server answers reads from its own state, without asking the others",
    "damage=hide": "A server with a damaged disk hides that it has lost votes",
  },
};

/** The fields of the option `disk`, and what each holds. */
const STORED: [field: string, meaning: string][] = [
  ["n_h", "its promise"],
  ["n_a", "the ballot of its vote"],
  ["v_a", "the value of its vote"],
  ["n", "the ballots that it has used"],
  ["value", "the value that it has learned"],
];

/** The words that introduce the result of `deviations`. */
export function rulesTitle({ protocol }: Describe): string {
  return RULES[protocol] ? "Rules that differ from Paxos" : "Protocol";
}

/** Returns a sentence for each difference. Another protocol is only named, with its options. */
export function deviations(describe: Describe): string[] {
  const { code, protocol } = describe;
  if (!code) return [];
  const words = Object.entries(code.options).map((option) => option.join("="));
  const rules = RULES[protocol];
  if (!rules) return [`${code.title}${words.length ? `, with ${listOf(words)}` : ""}.`];
  const changed = words.flatMap((word) => (rules[word] ? `${rules[word]}.` : []));
  return [...changed, forgotten(code.options.disk), quorums(describe)].filter(Boolean);
}

function forgotten(disk = "all"): string {
  const kept = disk.split(",");
  const lost = STORED.filter(([field]) => !kept.includes(field)).map(([, meaning]) => meaning);
  if (kept.includes("all") || !lost.length) return "";
  const what = lost.length === STORED.length ? "everything" : listOf(lost);
  return `In a restart, a node forgets ${what}.`;
}

function quorumsOf({ code, nodes }: Describe): Sizes {
  const voters = nodes.filter(
    ({ roles }) => roles.includes("acceptor") || roles.includes("server"),
  );
  return sizesOf(code!.options, voters.length);
}

function quorums(describe: Describe): string {
  const { options } = describe.code!;
  if (options["accept-quorum"])
    return (
      `The accept quorum is ${options["accept-quorum"]}, ` +
      "and the promise quorum is large enough to overlap it."
    );
  const sizes = quorumsOf(describe);
  const majority = sizesOf({}, sizes.acceptors).votes;
  if (sizes.promises === majority && sizes.votes === majority) return "";
  return (
    `A ballot needs promises from ${sizes.promises} and votes from ${sizes.votes} of the ` +
    `${sizes.acceptors} acceptors, instead of ${majority} each. ` +
    (quorumFlaw(sizes) || "These quorums still overlap.")
  );
}
