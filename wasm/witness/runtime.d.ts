// What this Worker uses of Cloudflare's runtime beyond the standard.

declare module "*.wasm" {
  const program: WebAssembly.Module;
  export default program;
}

interface Sql {
  exec(query: string, ...values: unknown[]): { toArray(): { key: number; value: ArrayBuffer }[] };
  databaseSize: number;
}

interface ObjectState {
  storage: { sql: Sql; transactionSync<T>(work: () => T): T };
  acceptWebSocket(socket: WebSocket): void;
}

interface Env {
  WITNESS_SECRET?: string | null;
  WITNESS: {
    idFromName(name: string): object;
    get(id: object): { fetch(request: Request): Promise<Response> };
  };
}

interface SubtleCrypto {
  timingSafeEqual(a: ArrayBuffer, b: ArrayBuffer): boolean;
}

interface ResponseInit {
  webSocket?: WebSocket;
}

declare const WebSocketPair: new () => { 0: WebSocket; 1: WebSocket };
