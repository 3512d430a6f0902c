// Reads a scenario's title, explanation or citations without the core.

/** Joins the lines that begin with a keyword, without that keyword. */
export function proseOf(text: string, keyword: string): string {
  return text.match(new RegExp(`(?<=^${keyword} ).*`, "gm"))?.join(" ") ?? "";
}
