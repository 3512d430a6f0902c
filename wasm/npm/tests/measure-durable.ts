// The Worker that bench_test.go runs with each package. It counts what Cloudflare bills.

import { group, Replicated } from "@synodlab/synod";

/** The version of the class. The benchmark substitutes the value. */
declare const VERSION: number | undefined;

interface State {
  abort(): void;
  storage: { sql: { exec(...args: unknown[]): { rowsWritten: number } } };
}

interface Namespace {
  idFromName(name: string): object;
  get(id: object): { fetch(url: string): Promise<Response> };
}

const EVICT = "https://test.invalid/evict";
const used = { requests: 0, messages: 0, rows: 0 };
const memories: WeakRef<WebAssembly.Memory>[] = [];

const { send } = WebSocket.prototype;
WebSocket.prototype.send = function (data) {
  used.messages++;
  send.call(this, data);
};
WebAssembly.Memory = new Proxy(WebAssembly.Memory, {
  construct(Memory, [limits]) {
    const memory = new Memory(limits);
    memories.push(new WeakRef(memory));
    return memory;
  },
});

export class Locks extends Replicated {
  #state: State;
  total = 0;

  constructor(state: State, env: object) {
    const { sql } = state.storage;
    sql.exec = (...args) => {
      const cursor = Object.getPrototypeOf(sql).exec.apply(sql, args);
      used.rows += cursor.rowsWritten;
      return cursor;
    };
    super(state, env);
    this.#state = state;
  }

  apply(): number {
    return ++this.total;
  }

  override query(): number {
    return this.total;
  }

  save(): number {
    return this.total;
  }

  restore(total: number): void {
    this.total = total;
  }

  override fetch(request: Request): Promise<Response> {
    if (request.url === EVICT) this.#state.abort();
    used.requests++;
    return super.fetch(request);
  }
}
Object.assign(Locks, { version: VERSION });

async function serve(objects: Namespace, action?: string, name = ""): Promise<unknown> {
  if (action === "propose") return group(objects, name).propose({ seat: "A1", buyer: "alice" });
  if (action === "read") return group(objects, name).read();
  if (action === "evict") {
    const ids = [0, 1, 2].map((node) => objects.idFromName(`${name}/${node}`));
    return Promise.allSettled(ids.map((id) => objects.get(id).fetch(EVICT)));
  }
  const memory = memories.reduce((sum, m) => sum + (m.deref()?.buffer.byteLength ?? 0), 0);
  return { ...used, memory };
}

export default {
  async fetch(request: Request, env: { OBJECTS: Namespace }) {
    const [, action, name] = new URL(request.url).pathname.split("/");
    return Response.json(await serve(env.OBJECTS, action, name));
  },
};
