// Breaks the caption of an exported image into lines.

/** Breaks a text into lines that fit. It splits a word only if that word does not fit by itself. */
export function wrap(text: string, fits: (line: string) => boolean): string[] {
  const lines: string[] = [];
  const add = (piece: string, separator: string): void => {
    const longer = `${lines.at(-1)}${separator}${piece}`;
    if (lines.length && fits(longer)) lines[lines.length - 1] = longer;
    else lines.push(piece);
  };

  for (const word of text.match(/\S+/gu) ?? []) {
    // In Chinese or Japanese, a whole paragraph can be one such word.
    const pieces = fits(word) ? [word] : word.match(CHARACTER)!;
    for (const [i, piece] of pieces.entries()) add(piece, i === 0 ? " " : "");
  }
  return lines;
}

/** A character with everything that must stay on its line: accents, emoji parts and punctuation. */
const CHARACTER = /.(?:\p{M}|\p{Emoji_Modifier}|\u200d.|[、。，！？])*/gu;
