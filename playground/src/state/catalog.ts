// The scenarios of this site: their titles, which the page begins with, and their texts, which come
// when one is needed or nothing else is to do.

import { crc32 } from "../engine/link";
import { fetchSmall } from "../engine/load";
import { fileOf, isPlain } from "../engine/site";
import type { Entry, Store } from "./store";

/** The library of this site; empty where none is served. Every entry is checked for its shape. */
export async function loadLibrary(): Promise<Entry[]> {
  try {
    const list: unknown = await fetched("titles.json");
    return Array.isArray(list) ? list.filter(isCard).map((e) => ({ ...e, text: "" })) : [];
  } catch {
    return [];
  }
}

async function fetched(name: string): Promise<unknown> {
  return (await fetchSmall(fileOf(name), fetch, isPlain())).json();
}

function isCard(e: unknown): e is Entry {
  const entry = e as Record<string, unknown> | null;
  const words = (list: unknown): boolean =>
    Array.isArray(list) && list.every((x) => typeof x === "string");
  return (
    ["id", "title", "document", "place", "sum"].every((k) => typeof entry?.[k] === "string") &&
    words(entry?.next) &&
    words(entry?.previous)
  );
}

let coming: Promise<void> | undefined;

/** Brings the texts into the library, once. */
export function loadTexts(store: Store): Promise<void> {
  coming ??= fetched("texts.json").then((texts) => {
    const library = store.state.library.map((e) => {
      const text = (texts as Record<string, unknown>)[e.id];
      return { ...e, text: typeof text === "string" ? text : "" };
    });
    store.set({ library });
  });
  coming.catch(() => (coming = undefined));
  return coming;
}

/** The text of a scenario of the library. */
export async function textOf(store: Store, entry: Entry): Promise<string> {
  if (entry.text) return entry.text;
  await loadTexts(store);
  const { text } = store.state.library.find((e) => e.id === entry.id) ?? entry;
  if (!text) throw new Error(`the text of ${entry.id} is missing`);
  return text;
}

/** The scenario of the library that a text is, known without the texts of the library. */
export function entryOf(library: Entry[], text: string): Entry | undefined {
  const sum = crc32(text);
  return library.find((e) => e.sum === sum);
}
