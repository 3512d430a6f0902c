// One instance of synod.wasm and its linear memory. Every result is a copy, because any call may
// grow the memory, which invalidates all views of it.

import { Changes, MAX_INPUT, Records } from "./core.gen";
import { type Wasi, wasi } from "./wasi";

/** The functions that the core exports; pointers and lengths are unsigned 32-bit numbers. */
interface Exports {
  memory: WebAssembly.Memory;
  _initialize(): void;
  [name: string]: unknown;
}

/** Thrown when the core traps or panics. The instance must not be used afterward. */
export class Broken extends Error {}

export class Instance {
  private exports: Exports;
  private wasi: Wasi;

  /**
   * Creates an instance asynchronously, as Chromium's main thread requires for modules over 8 MiB.
   */
  static async start(module: WebAssembly.Module, more?: WebAssembly.Imports): Promise<Instance> {
    const system = wasi();
    const made = await WebAssembly.instantiate(module, { ...system.imports, ...more });
    return new Instance(module, system, made);
  }

  constructor(
    readonly module: WebAssembly.Module,
    system = wasi(),
    made = new WebAssembly.Instance(module, system.imports),
  ) {
    this.wasi = system;
    this.exports = made.exports as Exports;
    this.wasi.attach(this.exports.memory);
    this.call("_initialize");
  }

  /** The size of the instance's memory, in bytes. */
  get size(): number {
    return this.exports.memory.buffer.byteLength;
  }

  has(name: string): boolean {
    return typeof this.exports[name] === "function";
  }

  /** Calls an exported function. A trap is rethrown as Broken, with the core's panic message. */
  call(name: string, ...args: number[]): number {
    const f = this.exports[name];
    if (typeof f !== "function") throw new Broken(`synod.wasm has no ${name}`);
    try {
      return Number((f as (...a: number[]) => number | undefined)(...args) ?? 0) >>> 0;
    } catch (error) {
      const output = this.wasi.output().split("\n")[0] ?? "";
      throw new Broken(output || String(error), { cause: error });
    }
  }

  /**
   * Copies a text to the core's input buffer for the next call, and returns its length in bytes.
   * The text is truncated to MAX_INPUT bytes. That is far above the limit for a scenario, so the
   * core rejects a truncated text as too long.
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

  /** Copies items `from` up to `to` of the array whose address the export `name` returns. */
  copy(name: string, from: number, to: number, itemBytes: number): ArrayBuffer {
    return this.bytes(this.call(name) + from * itemBytes, (to - from) * itemBytes);
  }

  /** Copies `size` bytes at address `at`. */
  bytes(at: number, size: number): ArrayBuffer {
    return this.exports.memory.buffer.slice(at, at + size);
  }

  records(from: number): ArrayBuffer {
    return this.copy("records", from, this.call("recordcount"), Records.bytes);
  }

  changes(from: number): ArrayBuffer {
    return this.copy("changes", from, this.call("changecount"), Changes.bytes);
  }

  /** Returns the core's string table, without its first `from` strings. Their ids count from 1. */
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
