// Loads the library's scenarios. The page fetches their titles and their texts separately, when it
// needs them or is idle.

import { crc32 } from "../engine/link";
import { fetchFile } from "../engine/site";
import type { Entry, Store } from "./store";

let listing: Promise<void> | undefined;

/** Whether the titles have arrived, so that an empty library means that the site has none. */
export let isListed = false;

/** Adds the titles to the store. They are fetched only once. */
export function loadLibrary(store: Store): Promise<void> {
  listing ??= fetchTitles().then((library) => {
    isListed = true;
    store.set({ library });
  });
  return listing;
}

/** Fetches the titles, skipping malformed entries. The list is empty if the site has no library. */
async function fetchTitles(): Promise<Entry[]> {
  try {
    const list: unknown = await fetchJSON("titles.json");
    return Array.isArray(list) ? list.filter(isEntry).map((e) => ({ ...e, text: "" })) : [];
  } catch {
    return [];
  }
}

async function fetchJSON(name: string): Promise<unknown> {
  return (await fetchFile(name)).json();
}

function isEntry(e: unknown): e is Entry {
  const entry = e as Record<string, unknown> | null;
  const words = (list: unknown): boolean =>
    Array.isArray(list) && list.every((x) => typeof x === "string");
  const strings = ["id", "title", "topic", "document", "source", "place", "sum"];
  return (
    strings.every((k) => typeof entry?.[k] === "string") &&
    typeof entry?.rank === "number" &&
    words(entry?.next) &&
    words(entry?.previous)
  );
}

let loading: Promise<void> | undefined;

/** Adds the texts to the library. They are fetched only once, unless the fetch fails. */
export function loadTexts(store: Store): Promise<void> {
  loading ??= Promise.all([fetchJSON("texts.json"), loadLibrary(store)]).then(([texts]) => {
    const library = store.state.library.map((e) => {
      const text = (texts as Record<string, unknown>)[e.id];
      return { ...e, text: typeof text === "string" ? text : "" };
    });
    store.set({ library });
  });
  loading.catch(() => (loading = undefined));
  return loading;
}

/** Returns the text of a library scenario, fetching it if necessary. */
export async function textOf(store: Store, entry: Entry): Promise<string> {
  if (entry.text) return entry.text;
  await loadTexts(store);
  const { text } = store.state.library.find((e) => e.id === entry.id) ?? entry;
  if (!text) throw new Error(`the text of ${entry.id} is missing`);
  return text;
}

/** Finds the scenario with exactly this text. It compares checksums, so it needs no texts. */
export function entryOf(library: Entry[], text: string): Entry | undefined {
  const sum = crc32(text);
  return library.find((e) => e.sum === sum);
}
