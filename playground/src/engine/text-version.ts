// The versions of a scenario's or lesson's text, in a link or in the browser's storage. Version 1
// has the defaults of release 0.12 for multi-paxos, and version 2 has those of a real node.
// core/scenario/link/migrate.go has the same rules, and both are tested with its test data.

import { unwrapLessonBlocks, unwrapScenario } from "./pasted-text";

/** The start of the name multi-paxos. A word processor may replace the hyphen. */
const CHANGED_PROTOCOL = "multi";
/**
 * Matches a `protocol` or `control` line up to the protocol's name and any comma after it. An option,
 * a variable, a comment or nothing must follow, so that the prose of a lesson does not match.
 */
const PROTOCOL_LINE =
  /^([>\s\p{Cf}]*(?:protocol|control)[,\s\p{Cf}]+)([\w$][^\s#.,]*)(?:(\s*,\s*)(?=$|[#$]|\S+=)|(?=\s*(?:$|#)|\s+(?:\$|\S+=)))/iu;

export const NEWEST_VERSION = 2;

/** Returns a text that was stored with the given version, in the form that keeps its runs today. */
export function migrated(text: string, version: number): string {
  if (version >= NEWEST_VERSION) return text;
  const plain = unwrapLessonBlocks(text);
  if (!plain.includes(CHANGED_PROTOCOL)) return plain;
  return plain.replace(/[^\r\n]+/g, (line) => line.replace(PROTOCOL_LINE, withOldDefaults));
}

/** Like `migrated`, for a scenario that was stored as it was typed, which a link never is. */
export function migratedAsTyped(text: string, version: number): string {
  if (version >= NEWEST_VERSION) return text;
  return migrated(unwrapScenario(text.split("\n")).join("\n"), version);
}

function withOldDefaults(match: string, keyword: string, name: string, comma?: string): string {
  // A variable may stand for multi-paxos, and the other protocols ignore the option.
  if (!name.startsWith(CHANGED_PROTOCOL) && !name.includes("$")) return match;
  // A comma after the new option would continue its list of values.
  return `${keyword}${name} defaults=0.12${comma ? " " : ""}`;
}
