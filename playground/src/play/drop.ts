// Opens a saved page that is dropped on Play. The browser would otherwise load that file, and run
// its scripts.

import type { Controller } from "./controller";

export function listenDrops(play: Controller): void {
  document.addEventListener("dragover", (event) => {
    if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
  });
  document.addEventListener("drop", (event) => {
    const file = event.dataTransfer?.files[0];
    if (!file) return;
    event.preventDefault();
    open(play, file).catch((error: Error) =>
      play.notify(`${file.name} cannot be opened: ${error.message}.`),
    );
  });
}

async function open(play: Controller, file: File): Promise<void> {
  const { savedLink } = await import("../export/exports");
  const fragment = await savedLink(file);
  if (!fragment) throw new Error("Play opens only saved pages; drop other files on New run");
  play.address.cancel(); // a pending write must not replace the new address
  // The cluster may have moved on from the run that its address still names.
  if (location.hash === fragment) await play.openAddress();
  else location.hash = fragment;
}
