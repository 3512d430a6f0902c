// Calls the exports of wasm/internal/replica, and limits the effects of a failure.

import type { Instance } from "../../../playground/src/engine/instance";
import { refusal } from "./error";
import { type Item, readItems } from "./item";

/** An instance of the program, with the replicas that are open in it. */
export class Host {
  readonly handles = new Set<Handle>();
  /** Whether the program has crashed. All its replicas are then closed. */
  broken = false;
  #input = { address: 0, size: 0 };
  #bytes = new Uint8Array();
  #view = new DataView(this.#bytes.buffer);

  constructor(
    private core: Instance,
    private memory: WebAssembly.Memory,
  ) {}

  call(name: string, ...args: number[]): number {
    try {
      const result = this.core.call(name, ...args);
      // When the memory grows, its old views become empty.
      if (!this.#bytes.length) {
        this.#bytes = new Uint8Array(this.memory.buffer);
        this.#view = new DataView(this.memory.buffer);
      }
      return result;
    } catch (error) {
      // After a trap, the Go runtime's own state is unreliable, so no replica here may vote again.
      this.broken = true;
      for (const handle of this.handles) handle.close();
      throw error;
    }
  }

  input(bytes: Uint8Array): void {
    if (bytes.length > this.#input.size) {
      const size = 2 * bytes.length;
      this.#input = { address: this.call("replicaInput", size), size };
    }
    this.#bytes.set(bytes, this.#input.address);
  }

  items(address: number): Item[] {
    return readItems(this.#view, address);
  }
}

let lastId = 0;

/** Refers to one replica in a host. Once it is closed, it no longer keeps the host in memory. */
export class Handle {
  #host: Host | undefined;
  #id = ++lastId;

  constructor(host: Host) {
    this.#host = host;
    host.handles.add(this);
  }

  get closed(): boolean {
    return !this.#host;
  }

  close(): void {
    const host = this.#host;
    this.#host = undefined;
    host?.handles.delete(this);
    if (host && !host.broken) host.call("replicaClose", this.#id);
  }

  /** Sets the input of the next call, and returns its length. */
  input(bytes: Uint8Array): number {
    this.#openHost().input(bytes);
    return bytes.length;
  }

  call(name: `replica${string}`, ...args: number[]): Item[] {
    const host = this.#openHost();
    const items = host.items(host.call(name, this.#id, ...args));
    const [first] = items;
    if (first?.kind !== "error" && first?.kind !== "panic") return items;
    const operation = name.replace("replica", "").toLowerCase();
    const text = `${operation}: ${new TextDecoder().decode(first.bytes)}`;
    if (first.kind === "error") throw refusal(text);
    // A replica that failed partway through a call must not vote again.
    this.close();
    throw new Error(text);
  }

  #openHost(): Host {
    if (!this.#host) throw new Error("this replica has stopped; reopen it from its records");
    return this.#host;
  }
}
