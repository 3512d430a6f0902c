// A client for a node's /kv endpoint, which takes etcd's protobuf requests over a WebSocket.
// native/pipeline/record.go describes the format.

const RANGE = 1;
const PUT = 2;
const DELETE = 3;
const AUTHENTICATE = 6;
const HEADER_BYTES = 9;
const UNREACHABLE = "No node can be reached.";
/** This is longer than a node's own timeout for a request. */
const TIMEOUT_MS = 15_000;

/** The values of a message's fields, by number. */
type Fields = Map<number, (number | Uint8Array)[]>;
type Field = string | number | Uint8Array;

/** Some keys of a range. `count` also includes the keys after them. */
export interface Page {
  keys: Uint8Array[];
  count: number;
}

interface Waiting {
  resolve(answer: Fields): void;
  reject(error: Error): void;
}

export class KV {
  private socket: Promise<WebSocket> | undefined;
  private waiting = new Map<number, Waiting>();
  private lastID = 0;

  /** `server` chooses the node for each new connection. */
  constructor(private server: () => URL | undefined) {}

  /** Returns the revision of the write. */
  async put(key: string, value: string): Promise<number> {
    const header = decode((await this.request(PUT, key, value)).get(1)?.[0]);
    return integer(header, 3);
  }

  async get(key: Uint8Array): Promise<{ value: Uint8Array; revision: number } | undefined> {
    const pair = decode((await this.request(RANGE, key)).get(2)?.[0]);
    return pair.size ? { value: bytes(pair, 5), revision: integer(pair, 3) } : undefined;
  }

  /** Returns the first keys with a prefix that follow `after`, without fetching their values. */
  async list(prefix: string, after: Uint8Array | undefined, limit: number): Promise<Page> {
    // etcd takes a zero byte for "no bound". UTF-8 has no byte 255, so the end cannot overflow.
    const first = new TextEncoder().encode(prefix || "\0");
    const end = first.map((byte, i) => (prefix && i === first.length - 1 ? byte + 1 : byte));
    const from = after ? new Uint8Array([...after, 0]) : first;
    const keysOnly = 1;
    const answer = await this.request(RANGE, from, end, limit, 0, 0, 0, 0, keysOnly);
    const keys = (answer.get(2) ?? []).map((pair) => bytes(decode(pair), 1));
    return { keys, count: integer(answer, 4) };
  }

  /** Deletes a key, and returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    return (await this.request(DELETE, key)).has(2);
  }

  /** Logs in for the rest of this connection. */
  async authenticate(name: string, password: string): Promise<void> {
    await this.request(AUTHENTICATE, name, password);
  }

  /** Sends a request with these values as its fields 1, 2 and so on. */
  private async request(method: number, ...fields: Field[]): Promise<Fields> {
    if (!this.socket) {
      const address = this.server();
      if (!address) throw new Error(UNREACHABLE);
      this.socket = this.connect(address);
    }
    const socket = await this.socket;
    const [id, body] = [++this.lastID, encode(fields)];
    const record = new Uint8Array(HEADER_BYTES + body.length);
    const view = new DataView(record.buffer);
    view.setUint32(0, id, true);
    view.setUint8(4, method);
    view.setUint32(5, body.length, true);
    record.set(body, HEADER_BYTES);
    socket.send(record);
    setTimeout(() => this.giveUp(id), TIMEOUT_MS);
    return new Promise((resolve, reject) => this.waiting.set(id, { resolve, reject }));
  }

  private giveUp(id: number): void {
    this.waiting
      .get(id)
      ?.reject(new Error("There was no answer. A write may still take effect."));
    this.waiting.delete(id);
  }

  private connect(address: URL): Promise<WebSocket> {
    return new Promise((resolve, reject) => {
      const socket = new WebSocket(address, "synod.kv.1");
      socket.binaryType = "arraybuffer";
      // A frozen node accepts the connection, but never completes the handshake.
      const timeout = setTimeout(() => socket.close(), TIMEOUT_MS);
      socket.onopen = () => {
        clearTimeout(timeout);
        resolve(socket);
      };
      socket.onmessage = (e: MessageEvent<ArrayBuffer>) => this.receive(e.data);
      socket.onclose = () => {
        this.socket = undefined;
        reject(new Error(UNREACHABLE));
        for (const id of this.waiting.keys()) this.giveUp(id);
      };
    });
  }

  private receive(message: ArrayBuffer): void {
    const view = new DataView(message);
    for (let at = 0; at < message.byteLength; ) {
      const id = view.getUint32(at, true);
      const body = new Uint8Array(message, at + HEADER_BYTES, view.getUint32(at + 5, true));
      if (view.getUint8(at + 4))
        this.waiting.get(id)?.reject(new Error(new TextDecoder().decode(body)));
      else this.waiting.get(id)?.resolve(decode(body));
      this.waiting.delete(id);
      at += HEADER_BYTES + body.length;
    }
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
