// Loads synod.wasm, and keeps the instance that short calls share.

import type * as api from "@synodlab/synod";
import { Broken, Instance } from "../../../playground/src/engine/instance";
import { BYTES, check } from "./argument";
import { reason } from "./error";

/** WebAssembly's memory never shrinks: an instance that has grown beyond this is let go. */
const KEPT_BYTES = 48 << 20;

let given: string | object | undefined;
let compiled: Promise<WebAssembly.Module> | undefined;
let shared: Promise<Instance> | undefined;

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
export async function start(): Promise<Instance> {
  try {
    compiled ??= compile();
    const core = await Instance.start(await compiled);
    if (!core.has("openFile")) throw new Error("it is not the one of this package");
    return core;
  } catch (cause) {
    compiled = shared = undefined; // the next call tries again
    const text = `synod.wasm cannot be loaded: ${reason(cause)}; init() says where it is`;
    throw new Error(text, { cause });
  }
}

/** Does work, which awaits nothing, on the shared instance. */
export async function withCore<T>(work: (core: Instance) => T): Promise<T> {
  shared ??= start();
  const awaited = shared;
  const core = await awaited;
  // A call that waited for the same instance may have broken it.
  if (shared !== awaited) return withCore(work);
  try {
    return work(core);
  } catch (error) {
    if (error instanceof Broken) shared = undefined;
    throw error;
  } finally {
    if (core.size > KEPT_BYTES) shared = undefined;
  }
}
