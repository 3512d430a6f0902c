// Decodes the result of a replica call. The format is documented in wasm/internal/replica/item.go.

const KINDS = [
  "answer",
  "send",
  "write",
  "chosen",
  "fate",
  "read",
  "supply",
  "wake",
  "error",
  "panic",
] as const;
const LENGTH_BYTES = 4;
const HEADER_BYTES = 48;

export interface Item {
  kind: (typeof KINDS)[number];
  numbers: [number, number, number, number, number];
  /** A view of the program's memory, which is valid only until the next call. */
  bytes: Uint8Array<ArrayBuffer>;
}

export function readItems(memory: DataView<ArrayBuffer>, address: number): Item[] {
  const items: Item[] = [];
  const end = address + memory.getUint32(address, true);
  for (let at = address + LENGTH_BYTES; at < end; ) {
    const number = (i: number) => memory.getFloat64(at + 8 + 8 * i, true);
    const size = memory.getUint32(at + 4, true);
    items.push({
      kind: KINDS[memory.getUint32(at, true)]!,
      numbers: [number(0), number(1), number(2), number(3), number(4)],
      bytes: new Uint8Array(memory.buffer, at + HEADER_BYTES, size),
    });
    at += HEADER_BYTES + size;
  }
  return items;
}
