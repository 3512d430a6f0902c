// The levels of the game. Each is a scenario with one wrong rule, and states its shortest solution.

import noOrder from "../../levels/01-no-order.synod";
import overtaken from "../../levels/02-overtaken.synod";
import everybodyAgrees from "../../levels/03-everybody-agrees.synod";
import answeredAndDied from "../../levels/04-answered-and-died.synod";
import oneVote from "../../levels/05-one-vote.synod";
import impatience from "../../levels/06-impatience.synod";
import onePromise from "../../levels/07-one-promise.synod";
import nobodyListens from "../../levels/08-nobody-listens.synod";
import brokenPromises from "../../levels/09-broken-promises.synod";
import countedTwice from "../../levels/10-counted-twice.synod";
import noDisk from "../../levels/11-no-disk.synod";
import onASlide from "../../levels/12-on-a-slide.synod";
import paxos from "../../levels/13-paxos.synod";
import { type Statement, statementOf, withKeyword } from "../engine/statements";
import { proseOf } from "../model/prose";

export interface Level {
  title: string;
  /** The key under which the level's best score is stored. */
  key: string;
  about: string;
  /** The scenario at the start. Each move adds a line to it. */
  start: string;
  /** The property to violate, or "" if the protocol is correct. */
  goal: string;
  /** The number of steps in the shortest solution. */
  par: number;
  /** The whole scenario. Its search has a bound for each kind of fault that may be played. */
  text: string;
}

/**
 * Maps the current title of a level to its title in release 0.2. Scores are stored under the old
 * titles.
 */
const FIRST_TITLES: Record<string, string> = {
  "A leader without sequence numbers": "A leader, and messages that overtake each other",
  "Replying before replicating": "Answered, and died",
  "Committing on a timeout": "Commit, after a while",
  "Ignoring reported votes": "Nobody listens",
  "Accepting without promising": "The rule as it stood on a slide",
};

export const levels: Level[] = [
  noOrder,
  overtaken,
  everybodyAgrees,
  answeredAndDied,
  oneVote,
  impatience,
  onePromise,
  nobodyListens,
  brokenPromises,
  countedTwice,
  noDisk,
  onASlide,
  paxos,
].map(read);

/** A level is listed and recognized before the core has loaded. */
function read(text: string): Level {
  const title = proseOf(text, "title");
  return {
    title,
    key: FIRST_TITLES[title] ?? title,
    about: proseOf(text, "about"),
    start: text.slice(0, text.indexOf("explore ")),
    goal: proseOf(text, "expect violation"),
    par: Number(proseOf(text, "expect shortest")),
    text,
  };
}

/**
 * Returns the level that a scenario begins with, and the moves that follow. The `about` line is
 * ignored and old titles are accepted, because older links have different wording.
 */
export function parseGame(text: string): { level: Level; steps: string[] } | undefined {
  const body = (scenario: string) => scenario.split("\n").slice(2).join("\n");
  const title = proseOf(text, "title");
  const level = levels.find(
    (l) => (title === l.title || title === l.key) && body(text).startsWith(body(l.start)),
  );
  if (!level) return undefined;
  return { level, steps: body(text).slice(body(level.start).length).split("\n").filter(Boolean) };
}

/** Whether a step counts as a move, which causes exactly one thing to happen. */
function isSingleMove({
  keyword,
  args,
  nodes,
  to,
  variant,
  when,
  isOptional,
}: Statement): boolean {
  if (when || isOptional || nodes.length !== 1) return false;
  if (keyword === "deliver" || keyword === "duplicate")
    return variant === "one" && to.length === 1;
  if (keyword === "timeout") return args.length === 2;
  return ["crash", "restart", "suspects"].includes(keyword) && args.length === 1 && to.length < 2;
}

const bounds: Record<string, string> = {
  duplicate: "duplicates",
  timeout: "timeouts",
  crash: "crashes",
  restart: "crashes",
  suspects: "suspicions",
};

/** The choices that the level still allows after these steps. */
export function allowed(level: Level, steps: string[], choices: string[]): string[] {
  const faults = withKeyword(level.text, "explore")[0]?.options ?? {};
  const left = new Map(Object.entries(faults).map(([name, most]) => [name, Number(most)]));
  const down = new Set<string | undefined>();
  // Restarting a stopped node does not count as a fault. Restarting a running node counts as a crash.
  const boundOf = ({ keyword, nodes }: Statement): string | undefined =>
    keyword === "restart" && down.has(nodes[0]) ? undefined : bounds[keyword];
  for (const s of steps.map(statementOf)) {
    const bound = boundOf(s);
    if (bound) left.set(bound, (left.get(bound) ?? 0) - 1);
    if (s.keyword === "crash") down.add(s.nodes[0]);
    if (s.keyword === "restart") down.delete(s.nodes[0]);
  }
  return choices.filter((choice) => {
    const s = statementOf(choice);
    const bound = boundOf(s);
    return isSingleMove(s) && (!bound || (left.get(bound) ?? 0) > 0);
  });
}

/** Whether the level allows every step. The player could have edited the scenario directly. */
export function isFair(level: Level, steps: string[]): boolean {
  return steps.every((s, i) => allowed(level, steps.slice(0, i), [s]).length === 1);
}
