// Reads a line such as a scenario's title, for the views that are drawn before the core has loaded.
// All other code asks the core, through engine/statements.ts. A line such as `title="C# or F#?"` has
// the verbatim form of core/scenario/internal/syntax/verbatim.go.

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
