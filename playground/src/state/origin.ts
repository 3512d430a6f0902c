// Recognizes the library scenario that a text was made from, and keeps that scenario's title and
// explanation away from a run that they may not describe. See also playground/links/heading.go.

import { hasParser, statementsOf } from "../engine/statements";
import { proseLines, proseOf } from "../model/prose";
import type { Entry } from "./store";

/** Without other signs, an edit of a scenario must share more than this fraction of lines. */
const MIN_SIMILARITY = 0.6;
/** The length from which two equal `about` lines are no coincidence. */
const MIN_TELLING_LINE = 50;

/** Returns the non-blank lines of a text, with normalized whitespace. */
export function linesOf(text: string): string[] {
  return text
    .split("\n")
    .map((line) => line.trim().replace(/\s+/g, " "))
    .filter((line) => line);
}

/** Returns the lines that decide what happens in a run. */
export function stepsOf(text: string): string[] {
  return statementsOf(text).flatMap((s) => s.effect || []);
}

let known: { inputs: unknown[]; entry: Entry | undefined } | undefined;

/** Returns the library scenario that a text was made from. */
export function originOf(library: Entry[], text: string): Entry | undefined {
  const inputs = [library, text, hasParser()];
  if (!known || inputs.some((input, i) => input !== known!.inputs[i]))
    known = { inputs, entry: findOrigin(library, text) };
  return known.entry;
}

function findOrigin(library: Entry[], text: string): Entry | undefined {
  const own = new Set(linesOf(text));
  const shares = (e: Entry, keyword: string, wanted: string[]) =>
    wanted.some((prose) => e.text.includes(`\n${keyword} ${prose}\n`));
  // The heading is shown before the core has loaded, so these signs must not need its parser.
  const telling = proseLines(text, "about").filter((about) => about.length >= MIN_TELLING_LINE);
  let best =
    library.find((e) => own.has(`title ${e.title}`)) ??
    library.find((e) => shares(e, "about", telling));
  if (best) return best;
  const cites = proseLines(text, "cites");
  let most = MIN_SIMILARITY;
  const citing = library.filter((e) => shares(e, "cites", cites));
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
    return library[0]?.text === "" && proseOf(text, "cites")
      ? { ...written, about: "" }
      : written;
  if (!isControl && hasParser() && stepsOf(text).join() === stepsOf(original.text).join()) {
    // Without the library's title or citations, the steps are the author's, and need an account.
    const isAuthors = written.title !== original.title && !proseOf(text, "cites");
    return isAuthors ? written : { ...written, fromLibrary: true };
  }
  const inherited = proseOf(original.text || text, "about");
  const isOwn = (sentence: string) => !sentence.trim() || !inherited.includes(sentence);
  const own = written.about.split(/(?<=\.) /).filter(isOwn);
  const hasOwnTitle = written.title && written.title !== original.title;
  // Only the parser can tell whether any step has changed.
  const relation = hasParser() ? "A variation of" : "Based on";
  return {
    title: hasOwnTitle ? written.title : `${relation} ${original.id}`,
    about: own.join(" "),
    original: { ...original, address: `#${original.id}` },
    fromLibrary: true,
  };
}
