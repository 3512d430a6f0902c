// Chooses the notation, one author's names for messages and variables, in which a run opens.

import type { Describe } from "../engine/abi";
import { isHeading, statementsOf } from "../engine/statements";

/** Requests the course's notation for a scenario whose own text can be understood in it. */
export const COURSE = "course";

/** Returns the notation in which to show a scenario, if `wanted` was requested. */
export function notationFor(
  describe: Describe,
  text: string,
  wanted: string | undefined,
): string {
  const { words: own, vocabularies } = describe;
  if (wanted === COURSE && !mentionsOwnSymbols(describe, text)) return vocabularies[0] ?? own;
  return wanted && vocabularies.includes(wanted) ? wanted : own;
}

/** Whether a scenario's description or notes use a symbol of its own notation, such as n_h. */
function mentionsOwnSymbols({ kinds = [], rows, words: own }: Describe, text: string): boolean {
  const prose = statementsOf(text)
    .filter((s) => isHeading(s) || s.keyword === "note")
    .flatMap((s) => s.args)
    .join(" ");
  const used = new Set(prose.split(/\W+/));
  return [...kinds, ...rows].some(({ name, words }) => {
    const symbol = words?.[own] ?? name;
    // Ordinary words, such as "ask" or "no", also occur in prose that needs no notation.
    return symbol !== name && /[A-Z_]|rnd|vval/.test(symbol) && used.has(symbol);
  });
}
