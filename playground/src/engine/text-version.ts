// The versions of a scenario's or lesson's text, in a link or in the browser's storage. Version 1
// has the defaults of release 0.12 for multi-paxos. Up to version 2, the commit protocols have those
// of release 0.14. core/scenario/link/migrate.go has the same rules. Both are tested with its data.

import { unwrapLessonBlocks, unwrapScenario } from "./pasted-text";

/** A change of a protocol's defaults between two versions of the text. */
interface DefaultsChange {
  /** Parts of the protocol's name. A word processor may replace its hyphens. */
  nameParts: string[];
  /** The option that selects the old defaults. */
  option: string;
}

const AFTER_VERSION_1: DefaultsChange = { nameParts: ["multi"], option: "defaults=0.12" };
const AFTER_VERSION_2: DefaultsChange = {
  nameParts: ["phase", "commit"],
  option: "defaults=0.14",
};
/** Applies only to a text that BATCH_SELECTOR matches. */
const OF_SELECTORS: DefaultsChange = { nameParts: ["multi"], option: "defaults=0.14" };

/** Matches the start of a selector such as accept(m1), which matched no batch up to version 2. */
const BATCH_SELECTOR =
  /(?:\b(?:prom|promise|ready|ok|acc|accept\??|propose|store|accepted|lrn|learn|success|chosen|commit|execute|[qr][123])|\$\w+|\})\(/i;

/**
 * Matches a `protocol` or `control` line up to the protocol's name and any comma after it. An option,
 * a variable, a comment or nothing must follow, so that the prose of a lesson does not match.
 */
const PROTOCOL_LINE =
  /^([>\s\p{Cf}]*(?:protocol|control)[,\s\p{Cf}]+)([\w$][^\s#.,]*)(?:(\s*,\s*)(?=$|[#$]|\S+=)|(?=\s*(?:$|#)|\s+(?:\$|\S+=)))/iu;

const VOTES_LINE = /^[ \t]*explore[ \t]+votes[ \t][^\r\n]*/gim;
/** Matches a vote whose value needs quotes from version 3 on. */
const AMBIGUOUS_VOTE =
  /(\( *0*[1-9]\d* *, *)(none|null|nil|nothing|undefined|n\/a|\\bot|''|\{\}|--|[-–—−⊥⟂∅ø])( *\))/giu;

export const NEWEST_VERSION = 3;

/** Returns a text that was stored with the given version, in the form that keeps its runs today. */
export function migrated(text: string, version: number): string {
  if (version >= NEWEST_VERSION) return text;
  const ofVersion2 =
    version < 2 ? withOldDefaults(unwrapLessonBlocks(text), AFTER_VERSION_1) : text;
  let result = withOldDefaults(ofVersion2, AFTER_VERSION_2);
  if (BATCH_SELECTOR.test(result)) result = withOldDefaults(result, OF_SELECTORS);
  return result.replace(VOTES_LINE, (line) => line.replace(AMBIGUOUS_VOTE, '$1"$2"$3'));
}

/** Like `migrated`, for a scenario that was stored as it was typed, which a link never is. */
export function migratedAsTyped(text: string, version: number): string {
  return migrated(version < 2 ? unwrapScenario(text.split("\n")).join("\n") : text, version);
}

/**
 * Returns the version with which to store a text. Only a text that version 2 would misread gets
 * version 3, so that all others open in a playground that is not yet upgraded.
 */
export function versionFor(text: string): number {
  return migrated(text, 2) === text && !text.includes(AFTER_VERSION_2.option) ? 2 : 3;
}

/** Adds the option of a change to each line that may name its protocol. */
function withOldDefaults(text: string, { nameParts, option }: DefaultsChange): string {
  const isNamedIn = (words: string): boolean => nameParts.every((part) => words.includes(part));
  if (!isNamedIn(text)) return text;

  return text.replace(/[^\r\n]+/g, (line) => {
    const [match, keyword, name, comma] = PROTOCOL_LINE.exec(line) ?? [];
    // A variable may stand for the protocol, and the other protocols ignore the option.
    if (!match || !name || (!isNamedIn(name) && !name.includes("$"))) return line;
    const rest = line.slice(match.length);
    // A line cannot have the option twice. If it names an earlier release, that applies to every
    // protocol. If it names the newest, then its author has chosen to follow later releases.
    if (rest.split("#")[0]!.includes("defaults=")) return line;
    // A comma after the new option would continue its list of values.
    return `${keyword}${name} ${option}${comma ? " " : ""}${rest}`;
  });
}
