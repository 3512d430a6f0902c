// The changes to the rules of Paxos that New run offers, and their effect on a scenario's options.

import { ruleSentence } from "./deviations";
import { type Options, optionOwner, type Settings } from "./settings";

export interface RuleChange {
  text: string;
  isMade(options: Options): boolean;
  /** Returns the options to set in order to make or undo the change. "" restores a default. */
  toggled(options: Options, made: boolean): Options;
}

/** Returns the change that an option such as adopt=lowest makes. It may need other options too. */
function setting(word: string, needs: Options = {}): RuleChange {
  const [name = "", value = ""] = word.split("=");
  return {
    text: ruleSentence(word) ?? `Option ${word}`,
    isMade: (options) => options[name] === value,
    toggled: (_, made) => (made ? { ...needs, [name]: value } : { [name]: "" }),
  };
}

/** The fields of the option `disk`, in the core's order. */
const FIELDS = ["n_h", "n_a", "v_a", "n", "value"];

function keptFields({ disk = "all" }: Options): string[] {
  const words = disk.split(",");
  return FIELDS.filter((field) => words.includes("all") || words.includes(field));
}

/** Returns the change that keeps some fields off the disk. Several of these can be combined. */
function forgetting(text: string, ...fields: string[]): RuleChange {
  return {
    text,
    isMade: (options) => fields.some((field) => !keptFields(options).includes(field)),
    toggled(options, made) {
      const before = keptFields(options);
      const kept = FIELDS.filter((f) => (fields.includes(f) ? !made : before.includes(f)));
      return { disk: kept.length === FIELDS.length ? "" : kept.join() || "none" };
    },
  };
}

/** Mistakes and safe variants are mixed on purpose. The search tells them apart. */
export const RULE_CHANGES: [topic: string, changes: RuleChange[]][] = [
  [
    "Promises",
    [
      setting("numbers=counter"),
      setting("answer=at-least"),
      setting("answer=once"),
      setting("answer-against=accepted"),
      setting("stale=counted"),
    ],
  ],
  ["Proposals", [setting("adopt=lowest"), setting("adopt=any"), setting("accept-to=responders")]],
  [
    "Votes",
    [
      setting("raises=no"),
      setting("accept=equal"),
      setting("accept=above"),
      setting("keep=highest"),
      setting("ballots=one"),
    ],
  ],
  [
    "Rejections and learning",
    [
      setting("refuse=nack"),
      setting("count-nack=yes", { refuse: "nack" }),
      setting("believe=yes"),
      setting("learn=all"),
      setting("count=across", { learn: "all" }),
    ],
  ],
  [
    "Restarts",
    [
      forgetting("A proposer forgets its ballot in a restart", "n", "value"),
      forgetting("An acceptor forgets its promise in a restart", "n_h"),
      forgetting("An acceptor forgets its vote in a restart", "n_a", "v_a"),
      setting("recall=promise"),
      setting("echo=no"),
      setting("answers=early"),
      setting("wiped=votes"),
    ],
  ],
];

/** Returns the changes that a link has made with options that the list does not offer. */
export function unlistedChanges(options: Options): RuleChange[] {
  const listed = RULE_CHANGES.flatMap(([, changes]) => changes);
  const isListed = (name: string, value: string): boolean =>
    listed.some((change) => change.isMade({ [name]: value }));
  return Object.entries(options)
    .filter(([name, value]) => !name.endsWith("quorum") && !isListed(name, value))
    .map((option) => setting(option.join("=")));
}

/** Describes an option in the words of the checkboxes that set it. */
export function changeSentences(name: string, value: string): string[] {
  const made = RULE_CHANGES.flatMap(([, changes]) => changes).filter((change) =>
    change.isMade({ [name]: value }),
  );
  const ticked = made.reduce<Options>((options, change) => change.toggled(options, true), {});
  // A link can set a value that no combination of checkboxes gives.
  const changes = ticked[name] === value ? made : [setting(`${name}=${value}`)];
  return changes.map((change) => `${change.text}.`);
}

/** The main rules of Paxos: the option, the value that removes the rule, and the rule. */
export const MAIN_RULES: [option: string, removed: string, rule: string][] = [
  ["phase1", "skip", "A proposer runs phase 1 before it proposes a value"],
  ["accept", "any", "An acceptor rejects a ballot below its promise"],
  ["report", "no", "A promise reports the value that was accepted"],
  ["adopt", "none", "A proposer adopts the highest ballot's value"],
  ["tally", "messages", "A quorum counts each acceptor only once"],
  ["disk", "none", "A node remembers its state after a restart"],
];

export function mainRules(protocol: string): typeof MAIN_RULES {
  return optionOwner(protocol) === "textbook" ? MAIN_RULES : [];
}

/** Describes how the settings differ from correct Paxos, apart from the quorums. */
export function changedRules({ protocol, options }: Settings): string[] {
  return Object.entries(options)
    .filter(([name]) => !name.endsWith("quorum"))
    .flatMap(([name, value]) => {
      const main = mainRules(protocol).find(([n, removed]) => n === name && removed === value);
      if (main) return `Rule removed: ${main[2].toLowerCase()}.`;
      return changeSentences(name, value);
    });
}
