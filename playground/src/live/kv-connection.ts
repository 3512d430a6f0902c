// One WebSocket to a node's /kv endpoint. native/pipeline/record.go describes the format.

export const UNREACHABLE = "No node could be reached.";
export const NO_ANSWER = "There was no answer.";

const HEADER_BYTES = 9;
/** This is longer than a node's own timeout for a request. */
const TIMEOUT_MS = 15_000;

interface Waiting {
  resolve(answer: Uint8Array): void;
  reject(error: Error): void;
}

export class Connection {
  isClosed = false;
  private socket: WebSocket;
  private wasOpen = false;
  /** The requests that wait for the handshake. */
  private unsent: Uint8Array<ArrayBuffer>[] = [];
  private waiting = new Map<number, Waiting>();
  private lastID = 0;

  constructor(readonly address: string) {
    this.socket = new WebSocket(address, "synod.kv.1");
    this.socket.binaryType = "arraybuffer";
    this.socket.onopen = () => {
      this.wasOpen = true;
      for (const record of this.unsent.splice(0)) this.socket.send(record);
    };
    this.socket.onmessage = (e: MessageEvent<ArrayBuffer>) => this.receive(e.data);
    this.socket.onclose = () => this.close();
  }

  request(method: number, body: number[]): Promise<Uint8Array> {
    const id = ++this.lastID;
    const record = new Uint8Array(HEADER_BYTES + body.length);
    const view = new DataView(record.buffer);
    view.setUint32(0, id, true);
    view.setUint8(4, method);
    view.setUint32(5, body.length, true);
    record.set(body, HEADER_BYTES);
    if (this.wasOpen) this.socket.send(record);
    else this.unsent.push(record);

    // A running node would have answered by then, if only with an error.
    setTimeout(() => this.waiting.has(id) && this.close(), TIMEOUT_MS);
    return new Promise((resolve, reject) => this.waiting.set(id, { resolve, reject }));
  }

  /** Fails all requests at once, because a frozen node would never confirm the close. */
  close(): void {
    this.isClosed = true;
    this.socket.close();
    const error = new Error(this.wasOpen ? NO_ANSWER : UNREACHABLE);
    for (const { reject } of this.waiting.values()) reject(error);
    this.waiting.clear();
  }

  private receive(message: ArrayBuffer): void {
    const view = new DataView(message);
    for (let at = 0; at < message.byteLength; ) {
      const id = view.getUint32(at, true);
      const body = new Uint8Array(message, at + HEADER_BYTES, view.getUint32(at + 5, true));
      if (view.getUint8(at + 4))
        this.waiting.get(id)?.reject(new Error(new TextDecoder().decode(body)));
      else this.waiting.get(id)?.resolve(body);
      this.waiting.delete(id);
      at += HEADER_BYTES + body.length;
    }
  }
}
