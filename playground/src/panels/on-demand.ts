// Loads the code of a view only when a page first shows that view.

import type { App } from "../app";

/**
 * Returns a getter for code that few pages need. Its first call starts the download, and it returns
 * undefined until the code has arrived and the page is redrawn.
 */
export function onDemand<T>(
  name: string,
  load: (app: App) => Promise<T>,
): (app: App) => T | undefined {
  let loaded: T | undefined;
  let requested = false;
  return (app) => {
    if (requested) return loaded;
    requested = true;
    load(app).then(
      (code) => {
        loaded = code;
        app.store.changed();
      },
      () => app.session.toast(`${name} did not load. Please reload.`),
    );
    return undefined;
  };
}
