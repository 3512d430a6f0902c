// Light and dark. The colours stand in the style sheet only; the canvas reads them from there.

import type { Theme } from "../state/store";
import type { Inks } from "./scene";

const KEY = "synod-theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");

export function savedTheme(): Theme {
  try {
    const saved = localStorage.getItem(KEY);
    return saved === "light" || saved === "dark" ? saved : "auto";
  } catch {
    return "auto";
  }
}

/** Shows a theme, and remembers it where that is allowed. */
export function applyTheme(theme: Theme): void {
  if (theme === "auto") delete document.documentElement.dataset.theme;
  else document.documentElement.dataset.theme = theme;
  try {
    localStorage.setItem(KEY, theme);
  } catch {
    // A page without storage shows the theme all the same.
  }
}

/** The theme that is not shown now. */
export function otherTheme(theme: Theme): Theme {
  const dark = theme === "dark" || (theme === "auto" && prefersDark.matches);
  return dark ? "light" : "dark";
}

let cached: { theme: string; inks: Inks } | undefined;

/** The colours of the theme that is shown now. Ask for them in every frame; do not keep them. */
export function inks(): Inks {
  const theme = `${document.documentElement.dataset.theme} ${prefersDark.matches}`;
  if (cached?.theme !== theme) cached = { theme, inks: readInks() };
  return cached.inks;
}

function readInks(): Inks {
  const style = getComputedStyle(document.documentElement);
  const colour = (name: string) => style.getPropertyValue(`--${name}`).trim();
  return {
    paper: colour("card"),
    ink: colour("ink"),
    muted: colour("muted"),
    line: colour("line"),
    accent: colour("accent"),
    bad: colour("bad"),
    good: colour("good"),
    marker: colour("marker"),
    hues: [0, 1, 2, 3, 4, 5, 6, 7].map((i) => colour(`hue${i}`)),
  };
}
