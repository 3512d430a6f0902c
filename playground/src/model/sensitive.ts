// Tells the sender of a trace what it holds. The patterns are those of the commands, and are
// explained in native/synod/internal/cli/trace_sensitive.go.

import type { Trace } from "./trace";

const ADDRESS =
  /\d+\.\d+\.\d+\.\d+|\]:\d|[\da-f]::|::[\da-f]|[a-z][\w.-]*:\d{2,5}\b|[a-z][\w-]*\.[\w-]+\.[a-z]{2,}/i;
const PATH = /[a-z][/\\]|[/\\][a-z]|(^|\s)\.*\/\S/i;
const NOT_A_PATH = /\bi\/o\b|input\/output|B\/s\b|\s\/healthz\b|\bHTTP\/|\w+:\/\//g;
const KEY = /^(put|get|delete) /;
/** The patterns backtrack, so they would take too long on a huge word. No host name is longer. */
const LONG_WORD = /(\S{260})\S+/g;

/** Returns a sentence about the addresses, paths, keys or values in a trace, or "". */
export function sensitiveNotice(trace: Pick<Trace, "count" | "note" | "value">): string {
  const distinct = new Set<string>();
  let hasKeys = false;
  for (let i = 0; i < trace.count; i++) {
    distinct.add(trace.note(i));
    hasKeys ||= KEY.test(trace.value(i));
  }
  const notes = [...distinct].map((note) => note.replace(LONG_WORD, "$1"));

  const contents = [
    notes.some((note) => ADDRESS.test(note)) && "addresses",
    notes.some((note) => PATH.test(note.replace(NOT_A_PATH, " "))) && "paths",
    hasKeys && "keys or values",
  ].filter(Boolean);
  const last = contents.pop();
  if (!last) return "";
  const list = contents.length ? `${contents.join(", ")} and ${last}` : last;
  return `This trace holds ${list}, so take care where you send it.`;
}
