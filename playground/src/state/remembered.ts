// The visitor's progress in the browser's local storage.

import { isFigure } from "./figure-frame";

export function recall(key: string): string {
  try {
    return localStorage.getItem(key) ?? "";
  } catch {
    return "";
  }
}

export function remember(key: string, what: string): void {
  // A figure of the article plays a page of the course, but its reader is not taking the course.
  if (isFigure()) return;
  try {
    if (localStorage.getItem(key) !== what) localStorage.setItem(key, what);
  } catch {
    // Without storage, progress lasts until the tab is closed.
  }
}
