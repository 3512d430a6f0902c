// Reads and changes the settings of a scenario: its protocol, that protocol's options, and its
// acceptors. Every function takes a scenario in canonical form, and leaves other lines as they are.

import type { OptionTable } from "../engine/abi";
import { addNode, lastLine, linesOfCase } from "./add-node";

/** A scenario, and the `case` section and `control` line that are shown. See `RunChoice`. */
export interface Shown {
  text: string;
  case: number;
  control: number;
}

/** The values of options, by name. In a change, "" restores the default. */
export type Options = Record<string, string>;

export interface Sizes {
  acceptors: number;
  /** The size of the phase 1 quorum. */
  promises: number;
  /** The size of the phase 2 quorum. */
  votes: number;
}

export interface Settings {
  protocol: string;
  /** The options that the text sets. */
  options: Options;
  /** The number of nodes that can propose. */
  proposers: number;
  /** Set only for single-value Paxos, and only if the sizes do not depend on a variable. */
  sizes: Sizes | undefined;
}

/** The protocol that behaves like `paxos`, and has options that change its rules. */
const BREAKABLE = "textbook";

/** Returns the protocol whose options apply to `protocol`. */
export function optionOwner(protocol: string): string {
  return protocol === "paxos" ? BREAKABLE : protocol;
}

export function readSettings(shown: Shown): Settings {
  const lines = shown.text.split("\n");
  const [, protocol = "", ...words] = wordsOf(lines[protocolLine(lines, shown)]);
  const options: Options = Object.fromEntries(words.map((word) => word.split("=")));
  const names = [...new Set(VOTERS.flatMap((role) => declared(lines, shown.case, role)))];
  const sizes = sizesOf(options, names.length);
  const known =
    optionOwner(protocol) === BREAKABLE &&
    names.length > 0 &&
    !names.join().includes("$") &&
    Number.isInteger(sizes.promises + sizes.votes);
  const proposers = new Set(PROPOSING.flatMap((role) => declared(lines, shown.case, role))).size;
  return { protocol, options, proposers, sizes: known ? sizes : undefined };
}

/** Returns the quorums that the options of single-value Paxos select. */
export function sizesOf(options: Options, acceptors: number): Sizes {
  const size = (value: string | undefined, otherwise: number): number =>
    value === undefined || value === "majority" ? otherwise : Number(value);
  const votes = size(options.quorum, majority(acceptors));
  return { acceptors, promises: size(options["prepare-quorum"], votes), votes };
}

function majority(acceptors: number): number {
  return Math.floor(acceptors / 2) + 1;
}

/** Changes options. It replaces `paxos` by `textbook` if only that protocol has one of them. */
export function withOptions(shown: Shown, changes: Options, table: OptionTable): string {
  const lines = shown.text.split("\n");
  const at = protocolLine(lines, shown);
  const { protocol, options } = readSettings(shown);
  const kept = Object.entries({ ...options, ...changes }).filter(([, value]) => value);
  const fits = Object.entries(changes).every(
    ([name, value]) =>
      !value || table[protocol]?.some((o) => o.name === name && o.values.includes(value)),
  );
  const words = kept.map((option) => option.join("="));
  const name = fits ? protocol : optionOwner(protocol);
  lines[at] = withWords(lines[at]!, [wordsOf(lines[at])[0]!, name, ...words]);
  return lines.join("\n");
}

/** Replaces `textbook` by `paxos` if no option needs it any more. */
export function onProductionCore(shown: Shown, table: OptionTable): string {
  const { protocol, options, sizes } = readSettings(shown);
  if (protocol !== BREAKABLE || !sizes) return shown.text;
  const lines = shown.text.split("\n");
  const at = protocolLine(lines, shown);
  lines[at] = lines[at]!.replace(BREAKABLE, "paxos");
  const needed = { ...options, ...quorumOptions(sizes) };
  return withOptions({ ...shown, text: lines.join("\n") }, needed, table);
}

/** Returns the fewest options that select two quorum sizes. */
export function quorumOptions({ acceptors, promises, votes }: Sizes): Options {
  const usual = majority(acceptors);
  return {
    "prepare-quorum": promises === votes ? "" : String(promises),
    quorum: promises === usual && votes === usual ? "" : String(votes),
  };
}

/** The roles whose nodes vote. */
const VOTERS = ["acceptor", "server"];
/** The roles whose nodes propose. */
const PROPOSING = ["proposer", "server"];

/**
 * Adds an acceptor, or removes the last one and returns its name too. Majorities stay majorities,
 * and any other quorum keeps its size if there are still enough acceptors.
 */
export function withAcceptor(
  shown: Shown,
  by: 1 | -1,
  table: OptionTable,
): { text: string; removed?: string } {
  const lines = shown.text.split("\n");
  const role = VOTERS.find((r) => lastLine(lines, shown.case, `${r}s`) >= 0)!;
  const { text, removed } = withNode(shown, role, by);
  if (removed === undefined) return { text };
  const smaller = { ...shown, text };
  const { acceptors, promises, votes } = readSettings(smaller).sizes!;
  if (Math.max(promises, votes) <= acceptors) return { text: smaller.text, removed };
  const sizes = {
    acceptors,
    promises: Math.min(promises, acceptors),
    votes: Math.min(votes, acceptors),
  };
  return { text: withOptions(smaller, quorumOptions(sizes), table), removed };
}

/** Adds a proposer, or removes the last one and returns its name too. */
export function withProposer(shown: Shown, by: 1 | -1): { text: string; removed?: string } {
  return withNode(shown, "proposer", by);
}

function withNode(shown: Shown, role: string, by: 1 | -1): { text: string; removed?: string } {
  const lines = shown.text.split("\n");
  const names = declared(lines, shown.case, role);
  if (by > 0) {
    const nodes = names.map((name) => ({ name, roles: [role], leads: false }));
    return { text: addNode(shown.text, shown.case, role, nodes).text };
  }
  const at = lastLine(lines, shown.case, `${role}s`);
  const removed = names.pop()!;
  lines[at] = withWords(lines[at]!, [`${role}s`, ...names]);
  return { text: lines.join("\n"), removed };
}

export function proposersOf(shown: Shown): string[] {
  return declared(shown.text.split("\n"), shown.case, "proposer");
}

/**
 * Returns a replacement for a line that the core rejects after a change of the settings, or
 * undefined if the line is itself a setting. The replacement keeps as much as it can: the other
 * nodes of a list, a step that is skipped while it is impossible, or at least a comment.
 */
export function repaired(line: string, removed: string, others: string[]): string | undefined {
  if (!line || /^(#|(protocol|control|each|case|acceptors|servers)\b)/.test(line))
    return undefined;
  const words = wordsOf(line).flatMap(expanded);
  const at = words.indexOf(removed);
  // An expectation about fewer nodes would be a different expectation.
  if (words.includes("expect")) return `# ${line}`;
  if (at >= 0) {
    const inList = [words[at - 1], words[at + 1]].some((word) => others.includes(word!));
    return inList ? withWords(line, words.toSpliced(at, 1)) : `# ${line}`;
  }
  // `try` follows the prefix of a step, and only the core knows where a condition ends.
  const [, prefix = "", step = ""] = /^(at event \S+ |at \S+ |after \S+ |)(.*)/.exec(line)!;
  return /^(try|when|whenever|explore) /.test(step) ? `# ${line}` : `${prefix}try ${step}`;
}

/** Returns the names of the nodes that vote. */
export function acceptorsOf(shown: Shown): string[] {
  return VOTERS.flatMap((role) => declared(shown.text.split("\n"), shown.case, role));
}

/**
 * Removes the lines of `original` that describe its own run, and which other settings would make
 * false. It replaces the title for the same reason. The `cites` line stays, because it tells a
 * recipient where the run came from.
 */
export function withoutDescription(text: string, original: string): string {
  const theirs = new Set(original.split("\n"));
  const describes = /^(about|note|expect|open here)\b/;
  return text
    .split("\n")
    .filter((line) => !(theirs.has(line) && describes.test(line)))
    .join("\n")
    .replace(/^title .*/m, "title The same steps, with other settings");
}

export const MAX_PROPOSERS = 3;
/** With more acceptors than this, the search must be narrowed to stay quick in a tab. */
const FEW_ACCEPTORS = 4;
/** The options that have no effect without a crash. */
const ABOUT_CRASHES = ["disk", "recall", "echo", "answers", "wiped"];
/**
 * The options that the search leaves out. It numbers the ballots itself, and has no nodes that are
 * only learners.
 */
const UNSEARCHED = /^(numbers=(plain|karp|modular)|learn=acceptors)$/;

/**
 * Returns the number of proposers in the search. It needs at least one. Beyond the three that the
 * form offers, they would only be further names for the owners of its two ballots.
 */
export function searchedProposers(proposers: number): number {
  return Math.min(Math.max(proposers, 1), MAX_PROPOSERS);
}

/** Returns a scenario that tries every order of events under the given settings of Paxos. */
export function searchScenario({ protocol, options, proposers, sizes }: Settings): string {
  const words = Object.entries(options)
    .map((option) => option.join("="))
    .filter((word) => !UNSEARCHED.test(word));
  const many = sizes!.acceptors > FEW_ACCEPTORS;
  const crash = !many || ABOUT_CRASHES.some((o) => o in options);
  const names = (prefix: string, length: number): string =>
    Array.from({ length }, (_, i) => `${prefix}${i + 1}`).join(" ");
  const lines = [
    "title Can Paxos go wrong with these settings?",
    ["protocol", protocol, ...words].join(" "),
    `proposers ${names("P", searchedProposers(proposers))}`,
    `acceptors ${names("A", sizes!.acceptors)}`,
    `explore numbers 1..2 values red blue${crash ? " crashes 1" : ""}`,
  ];
  // Wrong quorums break this property first, and a search for one property is much faster.
  if (many && words.every((word) => word.includes("quorum=")))
    lines.push("expect safe safe-proposal");
  return `${lines.join("\n")}\n`;
}

/** Like `searchScenario`, but the search goes past other violations until two values are chosen. */
export function twoValuesScenario(settings: Settings): string {
  const search = searchScenario(settings).replace(/^expect .*\n/m, "");
  // This search is deeper, and a needless crash would make it several times larger.
  const crash = ABOUT_CRASHES.some((o) => o in settings.options);
  return `${crash ? search : search.replace(" crashes 1", "")}expect safe chosen-once\n`;
}

/** Whether a text is exactly the search of its own settings. */
export function isSearchScenario(shown: Shown): boolean {
  const settings = readSettings(shown);
  return settings.sizes !== undefined && searchScenario(settings) === shown.text;
}

/** Returns the index of the line that selects the protocol of the shown run, or -1. */
function protocolLine(lines: string[], shown: Shown): number {
  if (shown.control < 0) return lastLine(lines, shown.case, "protocol");
  return linesOfCase(lines, shown.case, "control")[shown.control] ?? -1;
}

function declared(lines: string[], chosen: number, role: string): string[] {
  return wordsOf(lines[lastLine(lines, chosen, `${role}s`)])
    .slice(1)
    .flatMap(expanded);
}

/** Expands a range of names, such as A1..A3 or S01..S12. */
function expanded(word: string): string[] {
  const [, prefix, from = "", to = ""] = /^(\S*?)(\d{1,3})\.\.\1(\d{1,3})$/.exec(word) ?? [];
  if (prefix === undefined) return [word];
  const digits = from.length === to.length ? from.length : 0;
  return Array.from(
    { length: Number(to) - Number(from) + 1 },
    (_, i) => prefix + String(Number(from) + i).padStart(digits, "0"),
  );
}

const COMMENT = / # .*/;

function wordsOf(line = ""): string[] {
  return line.replace(COMMENT, "").split(" ");
}

/** Replaces the words of a line, and keeps its comment. */
function withWords(line: string, words: string[]): string {
  return words.join(" ") + (COMMENT.exec(line)?.[0] ?? "");
}
