// The light and dark themes. Colors are defined only in the style sheet, and the canvas reads them
// from there.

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

/** Applies a theme, and saves it if the browser allows local storage. */
export function applyTheme(theme: Theme): void {
  if (theme === "auto") delete document.documentElement.dataset.theme;
  else document.documentElement.dataset.theme = theme;
  try {
    localStorage.setItem(KEY, theme);
  } catch {
    // Without storage, the theme still applies until the page is reloaded.
  }
}

/** Returns the opposite of the theme that is currently shown. */
export function otherTheme(theme: Theme): Theme {
  const dark = theme === "dark" || (theme === "auto" && prefersDark.matches);
  return dark ? "light" : "dark";
}

let cached: { theme: string; inks: Inks } | undefined;

/** Returns the current theme's colors. Call it in every frame, because the theme can change. */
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
    hues: [0, 1, 2, 3, 4, 5, 6, 7, 8].map((i) => colour(`hue${i}`)),
  };
}
