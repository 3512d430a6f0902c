// In a text of release 0.12 or earlier, a scenario may be quoted with `>`, fenced or wrapped, and
// the lines around it do not count. Lessons and saved runs may hold such a text as it was written.
// core/scenario/link/pasted.go has the same rules for lessons.

import type { Parsed } from "./abi";

/** Matches a line's quoting. It excludes `>=`, with which a wrapped line may begin. */
const QUOTING = /^(?:[\s\p{Cf}]*>)+(?!=)/u;
const FENCE = /^[\s\p{Cf}]*(?:```|~~~)/u;
const SCENARIO_BLOCK = /^\s*```+\s*(?:run|watch)\b/i;

/** Applies `unwrapScenario` to each block of a lesson that holds a scenario. */
export function unwrapLessonBlocks(text: string): string {
  const lines = text.split("\n");
  let opening = -1;
  for (const [i, line] of lines.entries()) {
    if (!line.trim().startsWith("```")) continue;
    if (opening >= 0) {
      const block = unwrapScenario(lines.slice(opening + 1, i));
      for (const [offset, plain] of block.entries()) lines[opening + 1 + offset] = plain;
      opening = -1;
    } else if (SCENARIO_BLOCK.test(line)) {
      opening = i;
    }
  }
  return lines.join("\n");
}

/** Removes the quoting, and turns the lines that release 0.12 ignored into comments. */
export function unwrapScenario(lines: string[]): string[] {
  const plain = lines.map((line) => line.replace(QUOTING, ""));
  let start = 0;
  let end = lines.length;
  if (lines.some((line) => QUOTING.test(line))) {
    start = lines.findIndex((line) => QUOTING.test(line));
    end = lines.findLastIndex((line) => QUOTING.test(line)) + 1;
    // A mail program does not quote the rest of a line that it wraps.
    while (lines[end]?.trim()) end++;
  }

  const fences = [...plain.keys()].filter((i) => i >= start && i < end && FENCE.test(plain[i]!));
  // A second code block was an error, and remains one.
  if (fences.length > 2) return lines;
  const [opening = start - 1, closing = end] = fences;
  return plain.map((line, i) =>
    (i > opening && i < closing) || !line.trim() ? line : `# ${line}`,
  );
}

/** Joins the wrapped lines of a saved run, if they are its only errors. No line is dropped. */
export async function withWrappedLinesJoined(
  text: string,
  parse: (text: string) => Promise<Pick<Parsed, "errors">>,
): Promise<string> {
  const { errors } = await parse(text);
  if (!errors.every((error) => error.continuesLine)) return text;
  const continuations = new Set(errors.map((error) => error.line));
  let line = 1;
  return text.replace(/\r\n?|\n/g, (lineBreak) => {
    line++;
    return continuations.has(line) ? " " : lineBreak;
  });
}
