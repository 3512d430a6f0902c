// Builds traces for tests, in the binary format in which the core sends them.

import { Changes, type Kind, NO_NODE, NO_NUMBER, Records } from "../../src/engine/core.gen";
import { Trace } from "../../src/model/trace";

export interface Event {
  at?: number;
  kind: Kind;
  node?: number;
  message?: number;
  line?: number;
  ballot?: number;
  value?: number;
  note?: number;
  from?: number;
  to?: number;
  cause?: number;
}

export interface Change {
  event: number;
  row: number;
  node: number;
  cell: bigint;
}

/** The field values of one struct in the core's memory, by name. */
type Item = Record<string, number | bigint>;
type Reader = (new (memory: DataView) => object) & { bytes: number };

/** Encodes items in the memory layout that a generated reader class expects. */
function written(reader: Reader, items: Item[]): ArrayBuffer {
  const view = new DataView(new ArrayBuffer(items.length * reader.bytes));
  let write = (_value: number | bigint): void => undefined;
  // This fake DataView records the offset and type that an accessor reads. The loop below then
  // writes the field's value at that offset.
  const memory = new Proxy(view, {
    get: (_, read: string) => (at: number) => {
      const method = read.replace("get", "set") as "setInt32";
      write = (value) => view[method](at, value as number, true);
      return 0;
    },
  });
  const fields = new reader(memory) as Record<string, (i: number) => unknown>;
  for (const [i, item] of items.entries()) {
    for (const [name, value] of Object.entries(item)) {
      fields[name]!(i);
      write(value);
    }
  }
  return view.buffer;
}

const none = BigInt(NO_NUMBER);

export function records(events: Event[]): ArrayBuffer {
  return written(
    Records,
    events.map(({ at, ballot, cause, ...e }, i) => ({
      at: BigInt(at ?? i),
      ballot: ballot === undefined ? none : BigInt(ballot),
      vBallot: none,
      slot: none,
      cause: (cause ?? -1) + 1,
      node: NO_NODE,
      from: NO_NODE,
      to: NO_NODE,
      ...e,
    })),
  );
}

export function changes(list: Change[]): ArrayBuffer {
  return written(
    Changes,
    list.map((c) => ({ ...c })),
  );
}

export function trace(events: Event[], list: Change[] = [], names: string[] = []): Trace {
  const t = new Trace();
  t.append(records(events), changes(list), names);
  return t;
}
