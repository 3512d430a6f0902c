// One instance of a Go program that has called durable.Register. The other side of this interface
// is wasm/durable/exports_wasip1.go.

import { reason } from "../error";
import { systemCalls } from "./system";

const HOST_MODULE = "synod1";
const MAX_PRINTED_CHARACTERS = 64 << 10;
const EMPTY = new Uint8Array();

export type Method =
  "Start" | "VersionOf" | "Apply" | "Query" | "Snapshot" | "Restore" | "Fields" | "Omitted";

export interface Returned {
  number: number;
  bytes: Uint8Array;
}

/** Throws unless a Reactor can run the program. */
export function checkProgram(program: WebAssembly.Module): void {
  const exported = WebAssembly.Module.exports(program).map(({ name }) => name);
  if (!exported.includes("_initialize"))
    throw new TypeError(
      "build the machine's program with GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared",
    );
  const imported = WebAssembly.Module.imports(program).map(({ module }) => module);
  if (!imported.includes(HOST_MODULE) || !exported.includes("synodFields"))
    throw new TypeError(
      "the machine's program must call durable.Register, from the same release as this package",
    );
}

export class Reactor {
  /** The highest version that the machine supports. */
  readonly version: number;
  /** The program has panicked or exited, and must not be called again. */
  crashed = false;
  private exports: WebAssembly.Exports;
  private input: Uint8Array = EMPTY;
  private output: Uint8Array = EMPTY;
  private error: string | undefined;
  private printed = "";

  constructor(program: WebAssembly.Module) {
    const copy = (at: number, size: number) => new Uint8Array(this.memory, at, size).slice();
    const print = (text: string) => {
      this.printed = (this.printed + text).slice(-MAX_PRINTED_CHARACTERS);
    };
    this.exports = new WebAssembly.Instance(program, {
      wasi_snapshot_preview1: systemCalls(() => this.memory, print),
      [HOST_MODULE]: {
        read: (at: number) => new Uint8Array(this.memory).set(this.input, at),
        write: (at: number, size: number) => {
          this.output = copy(at, size);
        },
        fail: (at: number, size: number) => {
          this.error = new TextDecoder().decode(copy(at, size));
        },
      },
    }).exports;
    this.run("_initialize", []);
    this.version = this.call("Start").number;
  }

  get memory(): ArrayBuffer {
    return (this.exports.memory as WebAssembly.Memory).buffer;
  }

  /** Calls the machine. It throws if the machine returns an error, or if the program crashes. */
  call(method: Method, input: Uint8Array = EMPTY, ...args: number[]): Returned {
    this.input = input;
    try {
      const number = this.run(`synod${method}`, [input.length, ...args]);
      if (this.error !== undefined) throw new Error(this.error);
      return { number, bytes: this.output };
    } finally {
      this.input = this.output = EMPTY;
      this.error = undefined;
    }
  }

  private run(name: string, args: number[]): number {
    try {
      return (this.exports[name] as (...args: number[]) => number)(...args);
    } catch (error) {
      this.crashed = true;
      throw new Error(/^(panic|fatal error): .*/m.exec(this.printed)?.[0] ?? reason(error));
    } finally {
      // After a panic, this is the stack trace.
      if (this.printed) console[this.crashed ? "error" : "log"](this.printed.trimEnd());
      this.printed = "";
    }
  }
}
