// Loads synod.wasm, and keeps the instance that short calls share.

import type * as api from "@synodlab/synod";
import { Broken, Instance } from "../../../playground/src/engine/instance";
import { BYTES, check } from "./argument";
import { reason, refusal } from "./error";

/** The size that the program's memory must have at first. The build fills it in. */
declare const INITIAL_PAGES: number;
const PAGE_BYTES = 64 << 10;
const MIB = 1 << 20;

/** WebAssembly's memory never shrinks: an instance that has grown beyond this is let go. */
const KEPT_BYTES = 48 << 20;

let given: string | object | undefined;
let compiled: Promise<WebAssembly.Module> | undefined;
let shared: { core: Promise<Instance>; most: number } | undefined;
/** The memory of the shared instance if it fits an isolate, which has no room for a second one. */
let kept: WebAssembly.Memory | undefined;

const inWorker = globalThis.navigator?.userAgent === "Cloudflare-Workers";
const ISOLATE_BYTES = 92 * MIB;

/** Returns how large the tables of a search may be; 0 for the core's default. */
export function tableBytes(asked: number | undefined): number {
  return asked ?? (inWorker ? 16 * MIB : 0);
}

/** Returns the most memory that a call may take; 0 for all that WebAssembly has. */
export function boundFor(asked: number | undefined): number {
  const tables = tableBytes(asked);
  // Tables take up to three times their size while they grow.
  return tables && Math.max(ISOLATE_BYTES, 44 * MIB + 3 * tables);
}

function newMemory(most: number): WebAssembly.Memory {
  const maximum = most ? Math.floor(most / PAGE_BYTES) : 1 << 16;
  return new WebAssembly.Memory({ initial: INITIAL_PAGES, maximum });
}

function sharedMemory(most: number): WebAssembly.Memory {
  if (most !== ISOLATE_BYTES) return newMemory(most);
  if (kept) new Uint8Array(kept.buffer).fill(0); // Go expects zeros
  kept ??= newMemory(most);
  return kept;
}

/** Turns the end of a program that has reached its bound into an error for the caller. */
export function explain(error: unknown, most: number): unknown {
  if (!(error instanceof Broken) || !/out of memory|cannot allocate/.test(error.message))
    return error;
  const bound = `${Math.floor(most / MIB) || 4096} MiB`;
  return refusal(`this needs more than ${bound} of memory; shorten the run, or raise \`bytes\``);
}

export const init: typeof api.init = (program) => {
  const kinds = [URL, ArrayBuffer, WebAssembly.Module];
  check("program", program, [
    "a URL, bytes or a WebAssembly.Module",
    (v) => typeof v === "string" || BYTES[1](v) || kinds.some((kind) => v instanceof kind),
  ]);
  given = program;
  compiled = shared = undefined;
};

async function compile(): Promise<WebAssembly.Module> {
  // Bundlers know this form of a URL, and copy the file.
  const from = given ?? new URL("./synod.wasm", import.meta.url);
  if (from instanceof WebAssembly.Module) return from;
  const named = typeof from === "string" || (from as object) instanceof URL;
  return WebAssembly.compile((named ? await read(String(from)) : from) as BufferSource);
}

async function read(url: string): Promise<ArrayBuffer | Uint8Array> {
  // Not an import, which a bundler for pages would try to resolve.
  const files = url.startsWith("file:") && globalThis.process?.getBuiltinModule?.("node:fs");
  if (files) return files.promises.readFile(new URL(url));
  // Not compileStreaming, which refuses a server that does not know the type of .wasm.
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url} answers ${response.status}`);
  return response.arrayBuffer();
}

/** Starts an instance for work that outlasts a call. The collector frees it. */
export async function start(most = 0, memory = newMemory(most)): Promise<Instance> {
  try {
    compiled ??= compile();
    const core = await Instance.start(await compiled, { edge: { memory } });
    if (!core.has("openFile")) throw new Error("it is not the one of this package");
    if (most) core.call("bound", most);
    return core;
  } catch (cause) {
    compiled = shared = undefined; // the next call tries again
    const text = `synod.wasm cannot be loaded: ${reason(cause)}; init() says where it is`;
    throw new Error(text, { cause });
  }
}

/** The last piece of work. They take turns, because a new instance may take over the memory. */
let turn: Promise<unknown> = Promise.resolve();

/** Does work, which awaits nothing, on the shared instance. */
export function withCore<T>(work: (core: Instance) => T, most = boundFor(undefined)): Promise<T> {
  const result = turn.then(async () => {
    if (shared?.most !== most) shared = { core: start(most, sharedMemory(most)), most };
    const core = await shared.core;
    try {
      return work(core);
    } catch (error) {
      if (error instanceof Broken) shared = undefined;
      throw explain(error, most);
    } finally {
      if (core.size > KEPT_BYTES && most !== ISOLATE_BYTES) shared = undefined;
    }
  });
  turn = result.catch(() => undefined);
  return result;
}
