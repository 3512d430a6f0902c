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
