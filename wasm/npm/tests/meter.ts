// Counts what Cloudflare bills, for the Workers of the benchmarks.

export interface State {
  abort(): void;
  storage: { sql: { exec(...args: unknown[]): { rowsWritten: number } } };
}

export interface Namespace {
  idFromName(name: string): object;
  get(id: object): { fetch(url: string): Promise<Response> };
}

const EVICT = "https://test.invalid/evict";
const used = { requests: 0, messages: 0, rows: 0 };
export const links = { delayMs: 0 };
const memories: WeakRef<WebAssembly.Memory>[] = [];

const { send } = WebSocket.prototype;
WebSocket.prototype.send = function (data) {
  used.messages++;
  if (links.delayMs) setTimeout(() => send.call(this, data), links.delayMs);
  else send.call(this, data);
};
WebAssembly.Memory = new Proxy(WebAssembly.Memory, {
  construct(Memory, [limits]) {
    const memory = new Memory(limits);
    memories.push(new WeakRef(memory));
    return memory;
  },
});

export function countRows({ storage: { sql } }: State): void {
  sql.exec = (...args) => {
    const cursor = Object.getPrototypeOf(sql).exec.apply(sql, args);
    used.rows += cursor.rowsWritten;
    return cursor;
  };
}

/** Counts a request to an object, or evicts the object if the request says so. */
export function countRequest(request: Request, state: State): void {
  if (request.url === EVICT) state.abort();
  used.requests++;
}

type Actions = Record<string, (objects: Namespace, name: string) => unknown>;

const COMMON_ACTIONS: Actions = {
  evict(objects, name) {
    const ids = [0, 1, 2].map((node) => objects.idFromName(`${name}/${node}`));
    return Promise.allSettled(ids.map((id) => objects.get(id).fetch(EVICT)));
  },
  used() {
    const memory = memories.reduce((sum, m) => sum + (m.deref()?.buffer.byteLength ?? 0), 0);
    return { ...used, memory };
  },
};

/** Returns a Worker that answers /ACTION/GROUP. */
export function serve(actions: Actions) {
  const all = { ...COMMON_ACTIONS, ...actions };
  return {
    async fetch(request: Request, env: { OBJECTS: Namespace }): Promise<Response> {
      const [, action = "", name = ""] = new URL(request.url).pathname.split("/");
      return Response.json(await all[action]!(env.OBJECTS, name));
    },
  };
}
