// A button that replaces the run also replaces itself, so the second half of a double click would
// press whatever has taken its place.

/** Returns a click handler that runs an action, and then ignores the rest of a double click. */
export function oncePerDoubleClick(action: () => unknown): () => void {
  return () => {
    ignoreRepeatedClicks();
    action();
  };
}

function ignoreRepeatedClicks(): void {
  const done = new AbortController();
  const filter = (event: MouseEvent): void => {
    // The browser counts the clicks that follow each other quickly at one place.
    if (event.detail < 2) return done.abort();
    event.preventDefault();
    event.stopImmediatePropagation();
  };
  for (const type of ["mousedown", "click", "dblclick"] as const)
    addEventListener(type, filter, { capture: true, signal: done.signal });
}
