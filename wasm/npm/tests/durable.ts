// The Worker that replicated_test.go runs. Its objects count each command, and support fault
// injection. They all run in one isolate, so they share this module's variables.

import { group, Replicated } from "@synodlab/synod";

interface State {
  abort(): void;
  storage: { sql: { exec(...args: unknown[]): { rowsWritten: number } }; deleteAll(): unknown };
}

interface Env {
  OBJECTS: {
    idFromName(name: string): object;
    get(id: object): { fetch(url: string): Promise<Response> };
  };
}

const used = { requests: 0, messages: 0, rows: 0, timers: 0, sockets: 0, starts: 0, memory: 0 };
const isolated = new Set<string>();
/**
 * Incrementing this cuts all existing connections: sending on a socket from an earlier generation
 * fails.
 */
let generation = 0;
const born = new WeakMap<WebSocket, number>();
const open = new Set<WebSocket>();
const memories: WeakRef<WebAssembly.Memory>[] = [];

/** The delay on this node's links grows to 3 s within 20 s. */
const slowed = { node: "", since: 0 };
/** The server's end of each connection, and the two nodes that it connects. */
const serverEnds = new WeakMap<WebSocket, WebSocket>();
const nodesOf = new WeakMap<WebSocket, string[]>();

function delayMs(nodes: string[] = []): number {
  return nodes.includes(slowed.node)
    ? 3000 * Math.min(1, (Date.now() - slowed.since) / 20_000)
    : 0;
}

async function crossLink(nodes: string[]): Promise<void> {
  const ms = delayMs(nodes);
  if (ms) await new Promise((resume) => schedule(resume, ms));
}

/** The server's end of a connection delays the messages in both directions. */
function afterDelay(end: WebSocket, deliver: () => void): void {
  const ms = delayMs(nodesOf.get(end));
  if (ms) schedule(() => open.has(end) && deliver(), ms);
  else deliver();
}

const scope = globalThis as unknown as {
  WebSocketPair: new () => { 0: WebSocket; 1: WebSocket };
};
scope.WebSocketPair = new Proxy(scope.WebSocketPair, {
  construct(Pair) {
    const pair = new Pair();
    serverEnds.set(pair[0], pair[1]);
    return pair;
  },
});

const socket = WebSocket.prototype as WebSocket & { accept(): void };
const { accept, send, close, addEventListener } = socket;
socket.accept = function () {
  born.set(this, generation);
  open.add(this);
  accept.call(this);
};
socket.close = function (code) {
  open.delete(this);
  close.call(this, code);
};
socket.send = function (data) {
  used.messages++;
  if (born.get(this) !== generation) throw new Error("the connection is cut");
  afterDelay(this, () => send.call(this, data));
};
socket.addEventListener = function (this: WebSocket, type: string, listener: EventListener) {
  const delayed: EventListener = (event) => afterDelay(this, () => listener(event));
  addEventListener.call(this, type, type === "message" ? delayed : listener);
};
const { setTimeout: schedule } = globalThis;
globalThis.setTimeout = ((run: () => void, ms: number) => {
  used.timers++;
  return schedule(run, ms);
}) as typeof setTimeout;
const { instantiate } = WebAssembly;
WebAssembly.instantiate = (async (module: WebAssembly.Module, imports: WebAssembly.Imports) => {
  const made = await instantiate(module, imports);
  memories.push(new WeakRef(made.exports.memory as WebAssembly.Memory));
  return made;
}) as typeof instantiate;

export class Locks extends Replicated<{ name: string }, string> {
  #state: State;
  counts: Record<string, number> = {};
  total = 0;

  constructor(state: State, env: Env) {
    const { sql } = state.storage;
    // Wrap the original method, because a spare instance runs this constructor too.
    const exec = Object.getPrototypeOf(sql).exec.bind(sql);
    sql.exec = (...args) => {
      const cursor = exec(...args);
      used.rows += cursor.rowsWritten;
      return cursor;
    };
    super(state, env);
    this.#state = state;
    used.starts++;
  }

  apply({ name }: { name: string }): number {
    if (name === "throw") throw new Error("thrown by apply");
    this.counts[name] = (this.counts[name] ?? 0) + 1;
    return ++this.total;
  }

  override query(what: string): unknown {
    return what === "counts" ? this.counts : this.total;
  }

  save(): unknown {
    return [this.counts, this.total];
  }

  restore(saved: unknown): void {
    [this.counts, this.total] = saved as [Record<string, number>, number];
  }

  override async fetch(request: Request): Promise<Response> {
    const { pathname: path, searchParams: query } = new URL(request.url);
    if (path === "/total") return Response.json(this.total);
    if (path === "/wipe") await this.#state.storage.deleteAll();
    if (path === "/wipe") await new Promise((resume) => schedule(resume, 50));
    if (path === "/evict" || path === "/wipe") this.#state.abort();
    used.requests++;
    const peers = [query.get("to")!, query.get("from")!];
    if (path === "/peer" && peers.some((node) => isolated.has(node))) throw new Error("isolated");
    await crossLink(peers);
    const response: Response & { webSocket?: WebSocket } = await super.fetch(request);
    if (response.webSocket) nodesOf.set(serverEnds.get(response.webSocket)!, peers);
    await crossLink(peers);
    return response;
  }
}

async function serve(request: Request, env: Env): Promise<unknown> {
  const [, what = "", argument = ""] = new URL(request.url).pathname.split("/");
  const objects = group(env.OBJECTS, "test");
  if (what === "add") return objects.propose({ name: argument, padding: await request.text() });
  if (what === "read") return objects.read(argument);
  if (what === "leader") return (await objects.status()).leader ?? -1;
  if (what === "slow") return Object.assign(slowed, { node: argument, since: Date.now() });
  if (what === "used") {
    const memory = Math.max(0, ...memories.map((m) => m.deref()?.buffer.byteLength ?? 0));
    return { ...used, memory, sockets: open.size };
  }
  if (what === "isolate") {
    isolated.clear();
    isolated.add(argument);
    return ++generation;
  }
  const object = env.OBJECTS.get(env.OBJECTS.idFromName(`test/${argument}`));
  return object.fetch(`https://test.invalid/${what}`).then(
    (response) => response.json(),
    () => null,
  );
}

export default {
  fetch: (request: Request, env: Env) =>
    serve(request, env).then(
      (result) => Response.json(result),
      (error: unknown) => new Response(String(error), { status: 500 }),
    ),
};
