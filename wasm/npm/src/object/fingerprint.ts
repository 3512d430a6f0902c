// Summarizes the data of a plain object, so that a group can tell whether it has changed.

import { encode } from "../group/common/codec";
import { digest } from "../group/common/digest";
import { MAX_STATE_BYTES } from "./format";

/** Marks the fingerprint of only the beginning of the data. */
export const PARTIAL = "partial ";
const CHUNK_CHARACTERS = 1 << 18;

/** A key with its value, or a row with the name of its table. */
export type Datum = [name: string, value: unknown, isRow?: true];

function toText(value: unknown): string {
  try {
    return encode(value, "value");
  } catch {
    // A group may have started without an object's data because it cannot hold such a value.
    return "";
  }
}

/** Returns a size that a row has at least in a database, where it is far smaller than its text. */
function leastBytes(row: unknown[]): number {
  let bytes = 4;
  for (const value of row) {
    if (typeof value === "string") bytes += value.length;
    if (value instanceof ArrayBuffer) bytes += value.byteLength;
  }
  return bytes;
}

/**
 * Returns a digest of the data. It covers all that a group can import, but a plain object can hold
 * far more than is worth reading.
 */
export function fingerprintOf(data: Iterable<Datum>): string {
  let texts: string[] = [];
  let characters = 0;
  let bytes = 0;
  for (const [name, value, isRow] of data) {
    const text = toText(value);
    texts.push(name, text);
    bytes += isRow ? leastBytes(value as unknown[]) : name.length + text.length;
    if (bytes > MAX_STATE_BYTES) return PARTIAL + digest(texts);

    characters += name.length + text.length;
    if (characters > CHUNK_CHARACTERS) {
      texts = [digest(texts)];
      characters = 0;
    }
  }
  return digest(texts);
}
