// Reads and writes a scenario's title and explanation without the core. A line such as
// `title="C# or F#?"` has the verbatim form of core/scenario/internal/syntax/verbatim.go.

/** Matches the characters that the scenario language forbids, and tabs and line feeds. */
const CONTROL = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;
/** Matches a comment, a variable, and the spaces and invisible characters that a plain line loses. */
const NOT_PLAIN = /#(?!\d)|\$\{?\p{L}|^ | $| {2}|[^\S ]|[\u00ad\u200b\u2060]/u;

/** Joins the lines that begin with a keyword, without that keyword. */
export function proseOf(text: string, keyword: string): string {
  return proseLines(text, keyword).join(" ");
}

/** Returns the text of each line that begins with a keyword. */
export function proseLines(text: string, keyword: string): string[] {
  const line = new RegExp(String.raw`^${keyword}(?: (.*)|="((?:[^"\\\n]|\\.)*)")`, "gm");
  return [...text.matchAll(line)].map(([, plain, verbatim]) => plain ?? unescaped(verbatim!));
}

function unescaped(verbatim: string): string {
  return verbatim.replace(/\\(.)/g, (_, sign: string) => (sign === "n" ? "\n" : sign));
}

/** Returns a line that holds exactly this text. It is verbatim only if that is necessary. */
export function proseLine(keyword: "title" | "about", typed: string): string {
  const text = withoutControls(typed, keyword === "about" ? "\t\n" : "\t");
  if (!NOT_PLAIN.test(text)) return `${keyword} ${text}`;
  return `${keyword}="${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}

/** Replaces each control character by a space, unless it is one of `kept`. */
export function withoutControls(text: string, kept: string): string {
  return text.replace(CONTROL, (control) => (kept.includes(control) ? control : " "));
}
