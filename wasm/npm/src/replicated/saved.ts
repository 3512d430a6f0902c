// Reads the JSON of a snapshot, whose outcomes may be too large to parse at once. Package 0.13 had no
// budget for them.

import { toBytes, toText } from "./parts";

/** A list is parsed in pieces that end after this many bytes. */
const PIECE_BYTES = 256 << 10;
/** Only a few numbers and flags precede the first list. */
const HEAD_BYTES = 200;
const [QUOTE, BACKSLASH, COMMA, OPEN, CLOSE] = toBytes('"\\,[]');

/** Returns the position of the quote that ends the string which begins at `start`. */
function endOfString(bytes: Uint8Array, start: number): number {
  let at = start + 1;
  while (at < bytes.length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
  return at;
}

/** Splits the items from `start` on into pieces. Also returns the position after their list. */
function split(bytes: Uint8Array, start: number): [pieces: Uint8Array[], end: number] {
  const pieces: Uint8Array[] = [];
  let from = start;
  let at = start;
  for (let depth = 0; depth >= 0 && at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) at = endOfString(bytes, at);
    else if (byte === OPEN) depth++;
    else if (byte === CLOSE) depth--;

    const endsPiece = depth < 0 || (depth === 0 && byte === COMMA && at - from >= PIECE_BYTES);
    if (!endsPiece) continue;
    pieces.push(bytes.subarray(from, at));
    from = at + 1;
  }
  return [pieces, at];
}

function* itemsOf(pieces: Uint8Array[]): Iterable<unknown> {
  for (const piece of pieces) yield* JSON.parse(`[${toText(piece)}]`);
}

/**
 * Parses a snapshot. Its lists `done` and `keys` are parsed only while they are read, which works
 * once. Also returns the size of the user's state.
 */
export function parseSaved<Saved>(bytes: Uint8Array): [Saved, stateSize: number] {
  const headBytes = Math.max(0, toText(bytes.subarray(0, HEAD_BYTES)).indexOf(',"done":['));
  const lists: Record<string, Iterable<unknown>> = {};
  let at = headBytes;
  for (const name of ["done", "keys"]) {
    const opening = `,"${name}":[`;
    if (toText(bytes.subarray(at, at + opening.length)) !== opening) break;
    const [pieces, end] = split(bytes, at + opening.length);
    lists[name] = itemsOf(pieces);
    at = end;
  }

  const text = toText(bytes.subarray(0, headBytes)) + toText(bytes.subarray(at));
  return [{ ...JSON.parse(text), ...lists }, text.length - text.indexOf(',"state":')];
}
