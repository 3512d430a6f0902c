// A color normally stands for the node that started a ballot. In a run whose values are named after
// colors, it stands for the value instead, so that "red" is never drawn in blue. Package diagram
// follows the same rule for SVG images.

/** The hue that only the value "red" has. The lower ones are also the hues of nodes. */
export const RED = 8;

/** The hue of each color name. 0 is the neutral hue. */
const VALUE_HUES = new Map(
  Object.entries({
    red: RED,
    blue: 1,
    orange: 2,
    green: 3,
    purple: 4,
    pink: 4,
    yellow: 7,
    black: 0,
    white: 0,
  }),
);

/** Returns the hue of the color in a label such as "red" or "accept(1, red)", if it names one. */
export function hueNamedIn(label: string): number | undefined {
  const words = label.toLowerCase().match(/[\w=-]+/g) ?? [];
  return VALUE_HUES.get(words.find((word) => VALUE_HUES.has(word)) ?? "");
}
