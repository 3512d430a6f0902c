// Fetches what the page is made of, from whatever web server it is on.

/** What a response said of its body, and how to read it. */
export type Fetch = (address: string, how?: RequestInit) => Promise<Response>;

/** Says of a response that it cannot be had smaller: it comes from this device. */
export const KEPT = "X-Kept";

/** Behind the address of the worker: its server seems to compress nothing. */
export const PLAIN = "#plain";

/** A smaller file comes sooner as it is than after a second request. */
const LARGE_BYTES = 16 << 10;
const WASM = "application/wasm";

/**
 * A large file. Some servers do not compress: from them the page takes the compressed file that
 * lies beside it, often an eighth of the size, and unpacks it here. `plain` says that this server
 * seems to be one of them, which saves a request.
 */
export async function fetchSmall(
  address: string,
  ask: Fetch = fetch,
  plain = false,
): Promise<Response> {
  const packed = plain ? await fetchPacked(address, ask) : undefined;
  if (packed) return packed;
  const stop = new AbortController();
  const answer = await ask(address, { signal: stop.signal });
  if (!answer.ok) throw new Error(`${nameOf(address)}: ${answer.status} ${answer.statusText}`);
  const { headers } = answer;
  if (plain || headers.has("Content-Encoding") || headers.has(KEPT)) return answer;
  if (Number(headers.get("Content-Length") ?? LARGE_BYTES) < LARGE_BYTES) return answer;
  const smaller = await fetchPacked(address, ask);
  if (smaller) stop.abort();
  return smaller ?? answer;
}

/** What lies packed beside a file, unpacked; undefined if there is nothing. */
async function fetchPacked(address: string, ask: Fetch): Promise<Response | undefined> {
  const name = nameOf(address);
  const packed = await ask(address.replace(name, `${name}.gz`)).catch(() => undefined);
  if (!packed?.ok || !packed.body) return undefined;
  const reader = packed.body.getReader();
  const { value: first = new Uint8Array() } = await reader.read();
  const body = new ReadableStream<BufferSource>({
    start: (to) => to.enqueue(first),
    pull: async (to) => {
      const { done, value } = await reader.read();
      if (done) to.close();
      else to.enqueue(value);
    },
    cancel: (why) => reader.cancel(why),
  });
  // Some servers take the name for an encoding, so that the browser has unpacked it before.
  const gzip = first[0] === 0x1f && first[1] === 0x8b;
  return new Response(gzip ? body.pipeThrough(new DecompressionStream("gzip")) : body);
}

function nameOf(address: string): string {
  return address.split("?")[0]!;
}

/** Compiles the core while its bytes come. Not every server knows the type that this asks for. */
export async function load(
  address: string,
  ask?: Fetch,
  plain?: boolean,
): Promise<WebAssembly.Module> {
  const answer = await fetchSmall(address, ask, plain);
  if (answer.headers.get("Content-Type") === WASM) return WebAssembly.compileStreaming(answer);
  const headers = { "Content-Type": WASM };
  return WebAssembly.compileStreaming(new Response(answer.body, { headers }));
}
