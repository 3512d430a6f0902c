import { fetchFile } from "../engine/site";

let loading: Promise<void> | undefined;

/** Fetches the styles of the views that load after the first render. Wait before drawing them. */
export function loadStyles(): Promise<void> {
  // Unlike a link element, this gets the compressed copy from a server that compresses nothing.
  loading ??= fetchFile("deferred.css")
    .then((answer) => answer.text())
    .then(adoptStyles);
  return loading;
}

/** Adds the styles of a feature that is loaded on demand. They override all earlier styles. */
export function adoptStyles(css: string): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(css);
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
}
