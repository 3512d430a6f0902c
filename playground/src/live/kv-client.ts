// A client of a node's /kv: etcd's requests in protobuf, over one WebSocket.
// native/pipeline/record.go has the format.

const RANGE = 1;
const PUT = 2;
const DELETE = 3;
const AUTHENTICATE = 6;
const HEADER_BYTES = 9;
/** Longer than a node lets a request wait. */
const PATIENCE_MS = 15_000;

/** A message's fields by their numbers; of a repeated one the last. */
type Fields = Map<number, number | Uint8Array>;

interface Waiting {
  resolve(answer: Fields): void;
  reject(why: Error): void;
}

export class KV {
  private socket: Promise<WebSocket> | undefined;
  private waiting = new Map<number, Waiting>();
  private last = 0;

  constructor(private address: URL) {}

  /** Returns the revision of the write. */
  async put(key: string, value: string): Promise<number> {
    const header = decode((await this.ask(PUT, key, value)).get(1));
    return Number(header.get(3));
  }

  async get(key: string): Promise<{ value: string; revision: number } | undefined> {
    const pair = decode((await this.ask(RANGE, key)).get(2));
    return pair.size ? { value: text(pair.get(5)), revision: Number(pair.get(3)) } : undefined;
  }

  /** Returns whether there was such a key. */
  async delete(key: string): Promise<boolean> {
    return (await this.ask(DELETE, key)).has(2);
  }

  /** Names the user of this connection. */
  async authenticate(name: string, password: string): Promise<void> {
    await this.ask(AUTHENTICATE, name, password);
  }

  /** Sends a request whose fields 1, 2 and so on are these texts. */
  private async ask(method: number, ...fields: string[]): Promise<Fields> {
    this.socket ??= this.connect();
    const socket = await this.socket;
    const [id, body] = [++this.last, encode(fields)];
    const record = new Uint8Array(HEADER_BYTES + body.length);
    const view = new DataView(record.buffer);
    view.setUint32(0, id, true);
    view.setUint8(4, method);
    view.setUint32(5, body.length, true);
    record.set(body, HEADER_BYTES);
    socket.send(record);
    setTimeout(() => this.giveUp(id), PATIENCE_MS);
    return new Promise((resolve, reject) => this.waiting.set(id, { resolve, reject }));
  }

  private giveUp(id: number): void {
    this.waiting.get(id)?.reject(new Error("No answer came. A write may still take effect."));
    this.waiting.delete(id);
  }

  private connect(): Promise<WebSocket> {
    return new Promise((resolve, reject) => {
      const socket = new WebSocket(this.address, "synod.kv.1");
      socket.binaryType = "arraybuffer";
      socket.onopen = () => resolve(socket);
      socket.onmessage = (e: MessageEvent<ArrayBuffer>) => this.receive(e.data);
      socket.onclose = () => {
        this.socket = undefined;
        reject(new Error("The node of this page cannot be reached."));
        for (const id of this.waiting.keys()) this.giveUp(id);
      };
    });
  }

  private receive(message: ArrayBuffer): void {
    const view = new DataView(message);
    for (let at = 0; at < message.byteLength; ) {
      const id = view.getUint32(at, true);
      const body = new Uint8Array(message, at + HEADER_BYTES, view.getUint32(at + 5, true));
      if (view.getUint8(at + 4)) this.waiting.get(id)?.reject(new Error(text(body)));
      else this.waiting.get(id)?.resolve(decode(body));
      this.waiting.delete(id);
      at += HEADER_BYTES + body.length;
    }
  }
}

function text(field: number | Uint8Array | undefined): string {
  return field instanceof Uint8Array ? new TextDecoder().decode(field) : "";
}

/** Protobuf's type of a field that has a length. etcd's answers have these and varints. */
const BYTES = 2;

function encode(fields: string[]): number[] {
  const varint = (n: number): number[] => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >>> 7)]);
  return fields.flatMap((field, i) => {
    const bytes = new TextEncoder().encode(field);
    return [((i + 1) << 3) | BYTES, ...varint(bytes.length), ...bytes];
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
    fields.set(tag >>> 3, hasLength ? message.subarray(at, at + n) : n);
    if (hasLength) at += n;
  }
  return fields;
}
