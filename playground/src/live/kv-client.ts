// A client for a node's /kv endpoint, which takes etcd's protobuf requests over a WebSocket.

import { Connection, UNREACHABLE } from "./kv-connection";

const RANGE = 1;
const PUT = 2;
const DELETE = 3;
const AUTHENTICATE = 6;

/** The values of a message's fields, by number. */
type Fields = Map<number, (number | Uint8Array)[]>;
type Field = string | number | Uint8Array;

/** Some keys of a range. `count` also includes the keys after them. */
export interface Page {
  keys: Uint8Array[];
  count: number;
}

/** The keys from `first` up to, but not including, `end`. A zero byte means "no bound". */
export interface KeyRange {
  first: Uint8Array;
  end: Uint8Array;
}

export function rangeOfPrefix(prefix: string): KeyRange {
  // UTF-8 has no byte 255, so the end cannot overflow.
  const first = new TextEncoder().encode(prefix || "\0");
  const end = first.map((byte, i) => (prefix && i === first.length - 1 ? byte + 1 : byte));
  return { first, end };
}

export class KV {
  private connection: Connection | undefined;

  /** `servers` returns the addresses of the nodes that seem to work, the best one first. */
  constructor(private servers: () => string[]) {}

  /** Closes the connection if its node has failed. A frozen node would keep it open forever. */
  leaveFailedServer(): void {
    if (this.connection && !this.servers().includes(this.connection.address))
      this.connection.close();
  }

  /** Returns the revision of the write. */
  async put(key: Uint8Array, value: string): Promise<number> {
    const header = decode((await this.request(PUT, key, value)).get(1)?.[0]);
    return integer(header, 3);
  }

  async get(key: Uint8Array): Promise<{ value: Uint8Array; revision: number } | undefined> {
    const pair = decode((await this.request(RANGE, key)).get(2)?.[0]);
    return pair.size ? { value: bytes(pair, 5), revision: integer(pair, 3) } : undefined;
  }

  /** Returns the first keys of a range, without fetching their values. */
  async list({ first, end }: KeyRange, limit: number): Promise<Page> {
    const keysOnly = 1;
    const answer = await this.request(RANGE, first, end, limit, 0, 0, 0, 0, keysOnly);
    const keys = (answer.get(2) ?? []).map((pair) => bytes(decode(pair), 1));
    return { keys, count: integer(answer, 4) };
  }

  /** Deletes a key, and returns whether it existed. */
  async delete(key: Uint8Array): Promise<boolean> {
    return (await this.request(DELETE, key)).has(2);
  }

  /** Logs in for the rest of this connection. */
  async authenticate(name: string, password: string): Promise<void> {
    await this.request(AUTHENTICATE, name, password);
  }

  /** Sends a request with these values as its fields 1, 2 and so on. */
  private async request(method: number, ...fields: Field[]): Promise<Fields> {
    const body = encode(fields);
    const first = this.connect();
    try {
      return decode(await first.request(method, body));
    } catch (error) {
      // Only a read can be repeated safely, and only another node may do better.
      const [best = first.address] = this.servers();
      if (method !== RANGE || !first.isClosed || best === first.address) throw error;
      return decode(await this.connect().request(method, body));
    }
  }

  private connect(): Connection {
    if (this.connection && !this.connection.isClosed) return this.connection;
    const [address] = this.servers();
    if (!address) throw new Error(UNREACHABLE);
    this.connection = new Connection(address);
    return this.connection;
  }
}

function bytes(fields: Fields, field: number): Uint8Array {
  const value = fields.get(field)?.[0];
  return value instanceof Uint8Array ? value : new Uint8Array();
}

function integer(fields: Fields, field: number): number {
  return Number(fields.get(field)?.[0] ?? 0);
}

/** Protobuf's wire type for length-delimited fields. etcd's other fields are varints. */
const BYTES = 2;

function encode(fields: Field[]): number[] {
  const varint = (n: number): number[] => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >>> 7)]);
  return fields.flatMap((field, i) => {
    if (typeof field === "number") return [(i + 1) << 3, ...varint(field)];
    const data = typeof field === "string" ? new TextEncoder().encode(field) : field;
    return [((i + 1) << 3) | BYTES, ...varint(data.length), ...data];
  });
}

function decode(message: number | Uint8Array | undefined): Fields {
  const fields: Fields = new Map();
  if (!(message instanceof Uint8Array)) return fields;
  let at = 0;
  const varint = (): number => {
    const byte = message[at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * varint();
  };
  while (at < message.length) {
    const [tag, n] = [varint(), varint()];
    const hasLength = (tag & 7) === BYTES;
    const value = hasLength ? message.subarray(at, at + n) : n;
    fields.set(tag >>> 3, [...(fields.get(tag >>> 3) ?? []), value]);
    if (hasLength) at += n;
  }
  return fields;
}
