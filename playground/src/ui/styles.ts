import { fileOf } from "../engine/site";

/** Fetches the styles of the views that load after the first render. Wait before drawing them. */
export function loadStyles(): Promise<unknown> {
  const sheet = document.createElement("link");
  sheet.rel = "stylesheet";
  sheet.href = fileOf("deferred.css");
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
