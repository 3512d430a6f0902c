import { fileOf } from "../engine/site";

/** Fetches the style sheet of Play and the live cluster. Their layout depends on it. */
export function loadStyles(): Promise<unknown> {
  const sheet = document.createElement("link");
  sheet.rel = "stylesheet";
  sheet.href = fileOf("play.css");
  document.head.append(sheet);
  return new Promise((loaded, failed) => {
    sheet.onload = loaded;
    sheet.onerror = failed;
  });
}

/** Adds the styles of a feature that is loaded on demand. They override the linked style sheets. */
export function adoptStyles(css: string): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(css);
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
}
