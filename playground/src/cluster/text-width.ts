// Estimates the width of a text that a visitor has typed, such as a value. The picture otherwise
// counts characters, which is too little for capitals, for East Asian scripts and for emoji.

/** The widths of the characters that differ most from an average letter, whose width is 1. */
const WIDTHS: [RegExp, number][] = [
  [/[\s.,:;'!|()fijlrt\p{M}]/u, 0.6],
  [/[MW@%…\u2e80-\u{10ffff}]/u, 2],
  [/[mw]/, 1.6],
  [/\p{Lu}/u, 1.3],
];

/** The estimate is rough, so a text may exceed its space by this factor before it is cut. */
const TOLERANCE = 1.15;

/** Returns the width of a text in average letters. It is never less than the text's length. */
export function lettersOf(text: string): number {
  const characters = [...text];
  const widthOf = (c: string) => WIDTHS.find(([pattern]) => pattern.test(c))?.[1] ?? 1;
  return Math.max(
    characters.length,
    characters.reduce((sum, c) => sum + widthOf(c), 0),
  );
}

/** Truncates a text to the width of some average letters, and ends it with an ellipsis. */
export function fitted(text: string, letters: number): string {
  const fits = (shown: string) =>
    [...shown].length <= letters && lettersOf(shown) <= letters * TOLERANCE;
  if (fits(text)) return text;
  const kept = [...text].slice(0, letters - 1);
  while (kept.length > 1 && !fits(`${kept.join("")}…`)) kept.pop();
  return `${kept.join("")}…`;
}
