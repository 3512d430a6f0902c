// Syntax highlighting for the scenario language. Only the core parses lines and suggests
// completions.

import { FIRST_WORDS, INNER_WORDS } from "../engine/core.gen";

export type Token = "comment" | "text" | "number" | "head" | "verb" | "sign" | "plain";

/** The patterns for whitespace, comments, strings, operators, words, numbers and anything else. */
const PARTS = [
  /\s+/,
  /#(?!\d).*|^\s*#.*/,
  /(?<=^\s*(?:title|about)=)"(?:[^"\\]|\\.)*"?|"[^"]*"?/,
  /->|<->|\||=|!=|<=|>=|<|>/,
  /[A-Za-z][\w'$-]*|\$\w+/,
  /-?\d[\w.]*%?/,
  /./,
];

/**
 * Splits a line into tokens that cover all of it. The rest of a `title` or `about` line is text.
 */
export function tokens(line: string): [Token, string][] {
  const found: [Token, string][] = [];
  const pattern = new RegExp(PARTS.map((part) => `(${part.source})`).join("|"), "g");
  let first = true;
  let prose = false;
  for (const m of line.matchAll(pattern)) {
    const [all, space, comment, quoted, sign, word, number] = m;
    if (space !== undefined) found.push(["plain", all]);
    else if (comment !== undefined) found.push(["comment", all]);
    else if (prose) found.push(["text", all]);
    else if (quoted !== undefined) found.push(["text", all]);
    else if (sign !== undefined) found.push(["sign", all]);
    else if (number !== undefined) found.push(["number", all]);
    else if (word !== undefined) {
      found.push([
        first && FIRST_WORDS.has(word) ? "head" : INNER_WORDS.has(word) ? "verb" : "plain",
        all,
      ]);
      if (first && (word === "title" || word === "about")) prose = true;
    } else found.push(["plain", all]);
    if (space === undefined) first = false;
  }
  return found;
}

/** Returns the token, if any, with which a line of a lesson's prose begins. */
export function proseTokens(line: string): [Token, string][] {
  const start = /^(#+ .*|```.*|[A-Z][a-z]+:)/.exec(line)?.[0];
  return start ? [[start.startsWith("`") ? "sign" : "head", start]] : [];
}
