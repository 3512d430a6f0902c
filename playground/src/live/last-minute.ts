// Saves the recent history of the live cluster, and says what was saved.

import type { Offer } from "../state/store";
import { copy } from "../ui/clipboard";
import { save } from "../ui/download";
import type { ClusterApp } from "./cluster";

/** How long the toast about a saved trace stays. It has several sentences. */
const SAVED_MS = 20_000;

/** Saves the last minute of the live cluster as a file, and copies a link if there is one. */
export function saveLastMinute(app: ClusterApp): void {
  app.session.toast("Collecting the last minute…", SAVED_MS);
  saveAndAnnounce(app).catch((error: Error) =>
    app.session.toast(`Could not save the last minute: ${error.message}.`, SAVED_MS),
  );
}

async function saveAndAnnounce(app: ClusterApp): Promise<void> {
  const { cluster, address, session } = app;
  const { trace, link, notice } = await cluster.lastMinute();
  const name = `synod-${new Date().toISOString().slice(0, 19).replaceAll(":", "-")}.jsonl`;
  save(new Blob([trace], { type: "application/x-ndjson" }), name);

  const isCopied = link && (await copy(address.base + link));
  const sentences = [
    `Saved the last minute as ${name}. Drop the file on this page to open it.`,
    isCopied && `A link to it was copied too (${link.length.toLocaleString("en")} characters).`,
    !link && `At ${Math.ceil(trace.length / 1024)} KB, it is too long for a link.`,
    notice,
    !cluster.controlled && "For an account of what happened, run synod trace.",
  ];
  const open: Offer = [
    "Show what happened",
    () => {
      session.toast("");
      void app.openTrace(trace, name);
    },
  ];
  session.toast(sentences.filter(Boolean).join(" "), SAVED_MS, cluster.controlled ? [open] : []);
}
