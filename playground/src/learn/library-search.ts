// Finds scenarios by the words that people use for what happens in them, the best first.

import type { Entry } from "../state/store";

/** Synonyms: a search for one of them finds scenarios that use another. */
const SENSES = [
  ["livelock", "duel", "overtake", "dueling proposers", "starvation", "no progress"],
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
  ["failover", "new leader", "next leader", "election", "elect", "leader election"],
  ["stale read", "old leader still answers reads", "lease", "read"],
  ["linearizability", "linearizable", "stale read", "old leader still answers reads"],
  ["amnesia", "forget", "lost disk", "disk lost", "new disk"],
  ["compaction", "snapshot", "cut its log", "truncate"],
  ["exactly once", "executed twice", "done once", "idempotent"],
  ["duplicate", "twice", "repetition", "repeat"],
  ["out of order", "overtake", "reorder"],
  ["2pc", "two phase commit"],
  ["3pc", "three phase commit"],
  ["block", "stuck", "wait for ever", "hang", "deadlock"],
  ["clock", "timeout", "time"],
  ["heartbeat", "ping", "keepalive", "failure detector"],
  ["byzantine", "lie", "liar", "malicious"],
  ["flp", "impossible", "impossibility", "for ever", "no progress"],
  ["raft", "multi paxos", "replicated log"],
  ["hole", "gap"],
  ["ballot", "round number", "proposal number", "ticket", "round"],
  ["retry", "ask again", "resend", "retransmit"],
  ["diverge", "disagree", "inconsistent", "differ", "two results"],
  ["follower", "backup", "replica"],
  ["server", "node", "replica"],
];

/** Words that say nothing of what is looked for. */
const EMPTY = new Set(
  (
    "a an and any are at be been but by can could did do does for from gets get had happen " +
    "happens has have how i if in is it its me my need of on or our should show so than that " +
    "the their then there these they this to want was we were what when where which who why " +
    "will with would you"
  ).split(" "),
);

/** The weight of a match in the title, in the description, and in the text. */
const WEIGHTS = [8, 3, 1];
/** What a synonym is worth, beside the word itself. */
const SYNONYM = 0.7;

/** What is worth less than this part of the best match is left out. */
const FAR = 0.3;

/** Endings that are removed in this order, so that all forms of a word are equal. */
const ENDINGS = [/(?<=..[^s])s$/, /(?<=.{3})(ing|ed)$/, /(?<=.{4})e$/, /(?<=(.))\1$/];

/** A text as the stems of its words, with a blank around each. */
function stems(text: string): string {
  const words = text
    .toLowerCase()
    .replace(/['’]s\b/g, "")
    .split(/[^\p{L}\p{N}]+/u)
    .filter((word) => word && !EMPTY.has(word));
  return ` ${words.map((w) => ENDINGS.reduce((left, e) => left.replace(e, ""), w)).join(" ")} `;
}

const senses = SENSES.map((sense) => sense.map(stems));

const fields = new WeakMap<Entry, string[]>();

function fieldsOf(e: Entry): string[] {
  let known = fields.get(e);
  if (!known) {
    const about = e.text.match(/^(about|note) .*$/gm) ?? [];
    known = [e.title, `${e.document} ${e.place} ${about.join(" ")}`, e.text].map(stems);
    fields.set(e, known);
  }
  return known;
}

/** One term of a search: what was said, then its synonyms. */
type Term = string[];

/** The terms of a question. What is one thing in two words, like split brain, is one term. */
function terms(question: string): Term[] {
  let left = stems(question);
  const found: Term[] = [];
  const take = (said: string) => {
    const others = senses.filter((s) => s.includes(said)).flat();
    found.push([said, ...others.filter((o) => o !== said)]);
  };
  const phrases = senses.flat().filter((s) => s.trim().includes(" "));
  for (const phrase of phrases.sort((a, b) => b.length - a.length))
    if (left.includes(phrase)) {
      left = left.replace(phrase, " ");
      take(phrase);
    }
  for (const word of left.split(" ")) if (word) take(` ${word} `);
  return found;
}

/** How well a scenario matches one term, of 1: a longer word may begin with a word that is long. */
function match(all: string[], ways: Term): number {
  let best = 0;
  ways.forEach((way, i) => {
    const begins = way.length > 4 ? way.trimEnd() : way;
    const at = all.findIndex((field) => field.includes(begins));
    if (at >= 0) best = Math.max(best, (WEIGHTS[at]! / WEIGHTS[0]!) * (i === 0 ? 1 : SYNONYM));
  });
  return best;
}

/**
 * The scenarios that answer a question, the best first. Where none has all that was asked for,
 * `whole` is false, and they are those that have most of it.
 */
export function find(all: Entry[], question: string): { found: Entry[]; whole: boolean } {
  const id = question.trim().replace("-", "").toUpperCase();
  const named = all.filter((e) => e.id.replace("-", "") === id);
  if (named.length) return { found: named, whole: true };
  const asked = terms(question);
  const judged = all.map((entry) => ({ entry, by: asked.map((t) => match(fieldsOf(entry), t)) }));
  // A word that few scenarios have tells more of what is looked for.
  const worth = asked.map((_, i) =>
    Math.log(1 + all.length / judged.filter((j) => j.by[i]).length),
  );
  const scored = judged.map(({ entry, by }) => ({
    entry,
    has: by.filter((m) => m > 0).length,
    score: by.reduce((sum, m, i) => sum + (m && m * worth[i]!), 0),
  }));
  const most = Math.max(...scored.map((s) => s.has), 0);
  const best = Math.max(...scored.map((s) => s.score), 0);
  const found = scored
    .filter((s) => s.score > 0 && s.score >= FAR * best)
    .sort((a, b) => b.score - a.score);
  return { found: found.map((s) => s.entry), whole: found.length > 0 && most === asked.length };
}
