// Searches the scenarios and the lessons by keywords and their synonyms, and ranks the results.

import { proseLines } from "../model/prose";
import type { Place } from "../state/course";
import type { Entry } from "../state/store";

/** A scenario of the library, or a lesson page. */
export type Item = Entry | Place;

export function isLesson(item: Item): item is Place {
  return "page" in item;
}

/** Synonyms: a search for one of them finds scenarios that use another. */
const SYNONYMS = [
  ["livelock", "duel", "preempt", "dueling proposers", "starvation", "no progress"],
  ["split brain", "two leaders", "two primaries", "two masters"],
  ["partition", "wall", "netsplit", "split", "cut off", "unreachable", "isolated"],
  ["leader", "primary", "master", "coordinator"],
  ["crash", "fail", "failure", "die", "died", "dead", "down", "kill", "killed", "outage", "stop"],
  ["lose", "lost", "loss", "drop", "missing"],
  ["restart", "reboot", "recover", "recovery", "comes back", "come back"],
  ["reconfiguration", "membership", "member", "join", "configuration"],
  ["add server", "add node", "add member", "new member", "join", "reconfiguration"],
  ["remove server", "remove node", "remove member", "leaves group", "reconfiguration"],
  ["majority", "quorum", "more than half"],
  ["flexible paxos", "flexible quorums", "fpaxos", "quorums that do not overlap"],
  ["paxos made simple", "lamport"],
  ["failover", "new leader", "next leader", "election", "elect", "leader election"],
  ["stale read", "lease", "read"],
  ["linearizability", "linearizable", "stale read"],
  ["amnesia", "forget", "lost disk", "disk lost", "new disk", "wiped disk"],
  ["compaction", "snapshot", "truncate"],
  ["exactly once", "executed twice", "executed only once", "idempotent"],
  ["duplicate", "twice", "repetition", "repeat"],
  ["out of order", "overtake", "reorder"],
  ["2pc", "two phase commit"],
  ["3pc", "three phase commit"],
  ["block", "stuck", "wait forever", "hang", "deadlock"],
  ["clock", "timeout", "time"],
  ["heartbeat", "ping", "keepalive", "failure detector"],
  ["byzantine", "lie", "liar", "malicious"],
  ["flp", "impossible", "impossibility", "livelock", "no progress"],
  ["raft", "multi paxos", "replicated log"],
  ["hole", "gap"],
  ["ballot", "round number", "proposal number", "ticket", "round"],
  ["retry", "ask again", "resend", "retransmit"],
  ["diverge", "disagree", "inconsistent", "differ", "two results"],
  ["follower", "backup", "replica"],
  ["server", "node", "replica"],
];

/** Common words that a search ignores. */
const STOP_WORDS = new Set(
  (
    "a an and any are at be been but by can could did do does for from gets get had happen " +
    "happens has have how i if in is it its me my need of on or our should show so than that " +
    "the their then there these they this to want was we were what when where which who why " +
    "will with would you"
  ).split(" "),
);

/** The weight of a match in the title, the topic, the description and the rest of the text. */
const WEIGHTS = [8, 5, 3, 1];
/** The weight of a synonym, relative to the word itself. */
const SYNONYM = 0.7;

/** Results that score less than this fraction of the best score are left out. */
const CUTOFF = 0.3;

/** Endings that are removed in this order, so that all forms of a word are equal. */
const ENDINGS = [/(?<=..[^s])s$/, /(?<=.{3})(ing|ed)$/, /(?<=.{4})e$/, /(?<=(.))\1$/];

/** Reduces a text to the stems of its words. Each stem has a space before and after it. */
function stems(text: string): string {
  const words = text
    .toLowerCase()
    .normalize("NFD")
    .replace(/\p{Mn}/gu, "")
    .replace(/['’]s\b/g, "")
    .split(/[^\p{L}\p{N}]+/u)
    .filter((word) => word && !STOP_WORDS.has(word));
  return ` ${words.map((w) => ENDINGS.reduce((left, e) => left.replace(e, ""), w)).join(" ")} `;
}

const synonyms = SYNONYMS.map((sense) => sense.map(stems));

const fields = new WeakMap<object, string[]>();

function fieldsOf(item: Item): string[] {
  const key = isLesson(item) ? item.page : item;
  let known = fields.get(key);
  if (!known) {
    known = (isLesson(item) ? lessonFields(item) : scenarioFields(item)).map(stems);
    fields.set(key, known);
  }
  return known;
}

function scenarioFields(e: Entry): string[] {
  // The keywords `about` and `note` are removed, so that a phrase can match across lines.
  const prose = [...proseLines(e.text, "about"), ...proseLines(e.text, "note")];
  // A source writes the name of the protocol wait-for-learn as one word, WaitForLearn.
  const protocols = [...proseLines(e.text, "protocol"), ...proseLines(e.text, "control")];
  const names = protocols
    .map((line) => line.split(" ")[0]!)
    .flatMap((name) => (name.includes("-") ? name.replaceAll("-", "") : []));
  const description = [e.document, e.source, e.place, ...prose, ...names].join(" ");
  return [e.title, e.topic, description, e.text];
}

/** The terms that a lesson page defines in bold count as much as its title. */
function lessonFields({ path, page }: Place): string[] {
  const prose = `${page.say} ${page.so}`;
  const defined = prose.match(/\*\*.+?\*\*/g) ?? [];
  return [[page.title, ...defined].join(" "), path.title, prose, page.question?.text ?? ""];
}

/** One term of a search: the words that were typed, followed by their synonyms. */
type Term = string[];

/** Splits a question into terms. A known phrase, such as "split brain", is one term. */
function terms(question: string): Term[] {
  let left = stems(question);
  const found: Term[] = [];
  const take = (phrase: string) => {
    const others = synonyms.filter((s) => s.includes(phrase)).flat();
    found.push([phrase, ...others.filter((o) => o !== phrase)]);
  };
  const phrases = synonyms.flat().filter((s) => s.trim().includes(" "));
  for (const phrase of phrases.sort((a, b) => b.length - a.length))
    if (left.includes(phrase)) {
      left = left.replace(phrase, " ");
      take(phrase);
    }
  for (const word of left.split(" ")) if (word) take(` ${word} `);
  return found;
}

/**
 * Scores how well one search term matches the fields of an item, from 0 to 1. A long word also
 * matches words that begin with it.
 */
function match(all: string[], ways: Term): number {
  let best = 0;
  ways.forEach((way, i) => {
    const begins = way.length > 4 ? way.trimEnd() : way;
    const at = all.findIndex((field) => field.includes(begins));
    if (at >= 0) best = Math.max(best, (WEIGHTS[at]! / WEIGHTS[0]!) * (i === 0 ? 1 : SYNONYM));
  });
  return best;
}

export interface Results<T extends Item = Item> {
  /** The matching items, best first. */
  found: T[];
  /** Whether any item matches every term of the question. */
  matchesAll: boolean;
}

/** Finds the items that match a question, or the scenarios with an id or the title of a topic. */
export function find<T extends Item>(all: T[], question: string): Results<T> {
  const scenarios = all.filter((item): item is T & Entry => !isLesson(item));
  const id = question.trim().replace("-", "").toUpperCase();
  const named = scenarios.filter((e) => e.id.replace("-", "") === id);
  if (named.length) return { found: named, matchesAll: true };
  const topic = scenarios.filter((e) => e.topic.toLowerCase() === question.trim().toLowerCase());
  if (topic.length) return { found: topic.sort((a, b) => a.rank - b.rank), matchesAll: true };
  const asked = terms(question);
  const matched = all.map((entry) => ({
    entry,
    by: asked.map((t) => match(fieldsOf(entry), t)),
  }));
  // A rare term says more about what the user wants, so it counts for more.
  const worth = asked.map((_, i) =>
    Math.log(1 + all.length / matched.filter((j) => j.by[i]).length),
  );
  const scored = matched.map(({ entry, by }) => ({
    entry,
    has: by.filter((m) => m > 0).length,
    score: by.reduce((sum, m, i) => sum + (m && m * worth[i]!), 0),
  }));
  const most = Math.max(...scored.map((s) => s.has), 0);
  const best = Math.max(...scored.map((s) => s.score), 0);
  const found = scored
    .filter((s) => s.score > 0 && s.score >= CUTOFF * best)
    .sort((a, b) => b.score - a.score);
  return {
    found: found.map((s) => s.entry),
    matchesAll: found.length > 0 && most === asked.length,
  };
}

/**
 * Returns the sentence of a lesson page that best matches a question, as plain text. It returns ""
 * if the page's title matches just as well.
 */
export function snippet({ page }: Place, question: string): string {
  const asked = terms(question);
  const score = (text: string) => asked.reduce((sum, t) => sum + match([stems(text)], t), 0);
  const sentences = [page.say, page.so, page.question?.text]
    .join("\n\n")
    .replace(/\*+(?=\S)|(?<=\S)\*+|`/g, "")
    .split(/(?<=[.?!])\s+|\n\n/);
  const best = sentences.reduce((a, b) => (score(b) > score(a) ? b : a), page.title);
  return best === page.title ? "" : best;
}
