// State machines and handlers that are written in Go. synod.d.ts exports these declarations. See
// https://github.com/synodlab/synod/blob/main/wasm/docs/go.md for a tutorial.

import type { Group, Replicated } from "./group.js";

declare class GoMachine extends Replicated<Uint8Array | ArrayBuffer, Uint8Array | ArrayBuffer> {
  /** The Go machine's version plus one. */
  static readonly version: number;
  static versionOf(command: Uint8Array | ArrayBuffer): number | undefined;
  apply(command: Uint8Array | ArrayBuffer, time: number, version?: number): Uint8Array;
  save(version?: number): unknown;
  restore(saved: unknown, version?: number): void;
}

/**
 * Returns a `Replicated` class that runs a Go state machine. `program` is the WebAssembly.Module of
 * a program that calls `durable.Register`. Commands, queries and results are bytes.
 */
export function goMachine(program: object): typeof GoMachine;

/**
 * Returns a Worker whose Go handler can use `durable.Group`. `handlers` is the default export of
 * the worker.mjs that github.com/syumai/workers generates. For each call, `open` receives the name
 * that the Go handler has chosen, and returns the result of `group`.
 *
 * Ten handlers run at a time in an isolate. Up to 200 further requests wait for up to 15 s, and any
 * others get status 503.
 */
export function goWorker<Handlers extends object, Env = Record<string, object>>(
  handlers: Handlers,
  open: (env: Env, name: string) => Group,
): Handlers;
