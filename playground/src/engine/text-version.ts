// The versions of a scenario's or lesson's text, in a link or in the browser's storage. Version 1
// has the defaults of release 0.12 for multi-paxos, and version 2 has those of a real node.
// core/scenario/link/migrate.go has the same rules, and both are tested with its test data.

/** The start of the name multi-paxos. A word processor may replace the hyphen. */
const CHANGED_PROTOCOL = "multi";
/**
 * Matches a `protocol` or `control` line up to the protocol's name, which it captures. An option, a
 * variable, a comment or nothing must follow, so that the prose of a lesson does not match.
 */
const PROTOCOL_LINE =
  /^[>\s\p{Cf}]*(?:protocol|control)[,\s\p{Cf}]+([\w$][^\s#.]*)(?=\s*(?:$|#)|\s+(?:\$|\S+=))/iu;

export const NEWEST_VERSION = 2;

/** Returns a text that was stored with the given version, in the form that keeps its runs today. */
export function migrated(text: string, version: number): string {
  if (version >= NEWEST_VERSION || !text.includes(CHANGED_PROTOCOL)) return text;
  return text.replace(/[^\r\n]+/g, (line) => line.replace(PROTOCOL_LINE, withOldDefaults));
}

function withOldDefaults(start: string, name: string): string {
  // A variable may stand for multi-paxos, and the other protocols ignore the option.
  const mayHaveChanged = name.startsWith(CHANGED_PROTOCOL) || name.includes("$");
  return mayHaveChanged ? `${start} defaults=0.12` : start;
}

/** Returns the lowest version in which a text has today's meaning, so that old pages can read it. */
export function versionOf(text: string): number {
  return migrated(text, 1) === text ? 1 : NEWEST_VERSION;
}
