// One instance of synod.wasm and its linear memory. Every result is a copy: any call may grow the
// memory, and that invalidates all views of it.

import { Changes, MAX_INPUT, Records } from "./core.gen";
import { type Wasi, wasi } from "./wasi";

/** The functions that the core exports; pointers and lengths are unsigned 32-bit numbers. */
interface Exports {
  memory: WebAssembly.Memory;
  _initialize(): void;
  [name: string]: unknown;
}

/** The core threw: this instance must not be used any more. */
export class Broken extends Error {}

export class Instance {
  private exports: Exports;
  private wasi: Wasi;

  /** For a page's main thread, on which Chromium makes no instance of over 8 MiB at once. */
  static async start(module: WebAssembly.Module, more?: WebAssembly.Imports): Promise<Instance> {
    const system = wasi();
    const made = await WebAssembly.instantiate(module, { ...system.imports, ...more });
    return new Instance(module, system, made);
  }

  constructor(
    module: WebAssembly.Module,
    system = wasi(),
    made = new WebAssembly.Instance(module, system.imports),
  ) {
    this.wasi = system;
    this.exports = made.exports as Exports;
    this.wasi.attach(this.exports.memory);
    this.call("_initialize");
  }

  /** The memory that it has taken, in bytes. */
  get size(): number {
    return this.exports.memory.buffer.byteLength;
  }

  has(name: string): boolean {
    return typeof this.exports[name] === "function";
  }

  /** Calls an export; a trap becomes Broken, with what the core said last. */
  call(name: string, ...args: number[]): number {
    const f = this.exports[name];
    if (typeof f !== "function") throw new Broken(`synod.wasm has no ${name}`);
    try {
      return Number((f as (...a: number[]) => number | undefined)(...args) ?? 0) >>> 0;
    } catch (error) {
      const said = this.wasi.said().split("\n")[0] ?? "";
      throw new Broken(said || String(error), { cause: error });
    }
  }

  /**
   * Puts text where the next call reads it, and returns its length in bytes. The core gives room
   * for MAX_INPUT, far above the longest scenario: a longer text is cut, and refused for that.
   */
  input(text: string): number {
    return this.inputBytes(new TextEncoder().encode(text).subarray(0, MAX_INPUT));
  }

  inputBytes(bytes: Uint8Array): number {
    const at = this.call("input", bytes.length);
    new Uint8Array(this.exports.memory.buffer, at, bytes.length).set(bytes);
    return bytes.length;
  }

  /** The text result of the last call. */
  out(): string {
    const at = this.call("out");
    const size = this.call("outlen");
    return new TextDecoder().decode(new Uint8Array(this.exports.memory.buffer, at, size));
  }

  json(): unknown {
    return JSON.parse(this.out());
  }

  /** A copy of count items of the array at the pointer that export `name` answers. */
  copy(name: string, from: number, to: number, itemBytes: number): ArrayBuffer {
    return this.bytes(this.call(name) + from * itemBytes, (to - from) * itemBytes);
  }

  /** A copy of size bytes at address at. */
  bytes(at: number, size: number): ArrayBuffer {
    return this.exports.memory.buffer.slice(at, at + size);
  }

  records(from: number): ArrayBuffer {
    return this.copy("records", from, this.call("recordcount"), Records.bytes);
  }

  changes(from: number): ArrayBuffer {
    return this.copy("changes", from, this.call("changecount"), Changes.bytes);
  }

  /** The texts from number `from` on, of the table in which texts are numbered from 1. */
  names(from: number): string[] {
    const count = this.call("namecount");
    if (from >= count) return [];
    const ends = new Uint32Array(this.copy("nameends", 0, count, 4));
    const first = from > 0 ? ends[from - 1]! : 0;
    const bytes = new Uint8Array(this.copy("names", first, ends[count - 1]!, 1));
    const decoder = new TextDecoder();
    const texts: string[] = [];
    for (let i = from, start = 0; i < count; i++) {
      texts.push(decoder.decode(bytes.subarray(start, ends[i]! - first)));
      start = ends[i]! - first;
    }
    return texts;
  }
}
