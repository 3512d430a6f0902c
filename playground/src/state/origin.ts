// Recognizes the library scenario that a text was made from, and keeps that scenario's title and
// explanation away from a run that they may not describe. See also playground/links/heading.go.

import { proseOf } from "../model/prose";
import type { Entry } from "./store";

/** Without other signs, an edit of a scenario must share more than this fraction of lines. */
const MIN_SIMILARITY = 0.6;
/** The length from which two equal `about` lines are no coincidence. */
const MIN_TELLING_LINE = "about ".length + 50;
/**
 * The options by which an earlier release's link to a library scenario differs from today's text.
 * The scenario's heading is true of both.
 */
const REDUNDANT_OPTION = / (defaults=0\.12|rules=2|damage=report)\b/g;

/** Returns the non-blank lines of a text, with normalized whitespace. */
export function linesOf(text: string): string[] {
  return text
    .split("\n")
    .map((line) => line.trim().replace(/\s+/g, " "))
    .filter((line) => line);
}

/** Returns the lines that decide what happens in a run. */
export function stepsOf(text: string): string[] {
  return linesOf(text)
    .filter((line) => !/^(#|title|about|cites|note|expect|open|words|case)([ =]|$)/.test(line))
    .map((line) => line.split(" # ")[0]!.replace(REDUNDANT_OPTION, ""));
}

let known: { text: string; library: Entry[]; entry: Entry | undefined } | undefined;

/** Returns the library scenario that a text was made from. */
export function originOf(library: Entry[], text: string): Entry | undefined {
  if (known?.text !== text || known.library !== library)
    known = { text, library, entry: findOrigin(library, text) };
  return known.entry;
}

function findOrigin(library: Entry[], text: string): Entry | undefined {
  const lines = linesOf(text);
  const own = new Set(lines);
  const shares = (e: Entry, wanted: string[]) =>
    wanted.some((line) => e.text.includes(`\n${line}\n`));
  const telling = lines.filter(
    (line) => line.startsWith("about ") && line.length >= MIN_TELLING_LINE,
  );
  let best =
    library.find((e) => own.has(`title ${e.title}`)) ?? library.find((e) => shares(e, telling));
  if (best) return best;
  const cites = lines.filter((line) => line.startsWith("cites "));
  let most = MIN_SIMILARITY;
  const citing = library.filter((e) => shares(e, cites));
  const cited = citing.length > 0;
  for (const e of cited ? citing : library) {
    // A text with the same citations may have lost its descriptions, or gained many steps.
    const theirs = new Set(cited ? stepsOf(e.text) : linesOf(e.text));
    const shared = [...theirs].filter((line) => own.has(line)).length;
    const share = shared / Math.max(cited ? 0 : own.size, theirs.size);
    if (share > most) [best, most] = [e, share];
  }
  return best;
}

/** The library scenario or the lesson's run from which a changed run was made. */
export interface Original extends Pick<Entry, "id" | "title" | "text"> {
  /** The fragment that opens it, or "" for a teacher's own lesson. */
  address: string;
  isLesson?: boolean;
  /** The lines of state that the lesson shows. */
  rows?: string[] | undefined;
}

export interface Heading {
  title: string;
  about: string;
  /** The run from which this one differs, if it does. */
  original?: Original;
  /** Whether the text was recognized as a library scenario, changed or not. */
  fromLibrary?: boolean;
}

/** Returns the part of a run's written heading that can be trusted. */
export function trustedHeading(
  written: Heading,
  library: Entry[],
  text: string,
  isControl: boolean,
): Heading {
  const original = originOf(library, text);
  // Until the library's texts have arrived, a citation is the only sign of an inherited text.
  if (!original)
    return library[0]?.text === "" && /^cites /m.test(text) ? { ...written, about: "" } : written;
  if (!isControl && stepsOf(text).join() === stepsOf(original.text).join())
    return { ...written, fromLibrary: true };
  const inherited = proseOf(original.text || text, "about");
  const isOwn = (sentence: string) => !sentence.trim() || !inherited.includes(sentence);
  const own = written.about.split(/(?<=\.) /).filter(isOwn);
  const hasOwnTitle = written.title && written.title !== original.title;
  return {
    title: hasOwnTitle ? written.title : `A variation of ${original.id}`,
    about: own.join(" "),
    original: { ...original, address: `#${original.id}` },
    fromLibrary: true,
  };
}
