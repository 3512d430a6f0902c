// Cores connects the page to its worker. The worker holds the cores, each of which is an instance
// of synod.wasm with its own run. Each request to a core returns a promise.

import type { Answer, Stream } from "./abi";
import { Core } from "./core";
import type { FromCore, ToCore } from "./hosts";
import { UNCOMPRESSED } from "./load";
import { fileURL, isUncompressed, standalone, trusted } from "./site";

interface Waiting {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

export class Cores {
  private waiting = new Map<number, Waiting>();
  private open = new Map<number, Core>();
  private lastRequest = 0;
  private lastCore = 0;

  constructor(private worker: Worker) {
    worker.onmessage = (event: MessageEvent<FromCore>) => {
      const data = event.data;
      if ("stream" in data) this.open.get(data.core)?.receive(data);
      else this.resolveAnswer(data);
    };
    worker.onmessageerror = () => this.rejectAll(new Error("the worker's answer was unreadable"));
    worker.onerror = (event) =>
      this.rejectAll(new Error(event.message || "the worker of this page stopped"));
  }

  /** Creates a core. It allocates memory on its first request and holds it until it is closed. */
  create(onStream: (s: Stream) => void): Core {
    const core = new Core(this, ++this.lastCore, onStream);
    this.open.set(this.lastCore, core);
    return core;
  }

  /** Frees a core's memory. Its pending requests may never be answered. */
  close(core: number): void {
    this.open.delete(core);
    this.send({ core, close: true });
  }

  ask<T>(core: number, op: string, args: unknown[]): Promise<T> {
    const id = ++this.lastRequest;
    this.send({ core, id, op, args });
    return new Promise<T>((resolve, reject) => {
      this.waiting.set(id, { resolve: resolve as (v: unknown) => void, reject });
    });
  }

  private send(message: ToCore): void {
    this.worker.postMessage(message);
  }

  private resolveAnswer(answer: Answer): void {
    const waiting = this.waiting.get(answer.id);
    this.waiting.delete(answer.id);
    if (answer.error !== undefined) waiting?.reject(new Error(answer.error));
    else waiting?.resolve(answer.value);
  }

  private rejectAll(error: Error): void {
    for (const w of this.waiting.values()) w.reject(error);
    this.waiting.clear();
  }
}

let started: Cores | undefined;

/** Returns the page's cores. The first call starts their worker. */
export function pageCores(): Cores {
  started ??= new Cores(startWorker());
  return started;
}

/** Starts a worker, which loads synod.wasm. */
export function startWorker(): Worker {
  // The URL is fixed, so the Trusted Types policy can safely allow it.
  return (
    standalone?.startWorker() ??
    new Worker(trusted(fileURL("worker.js") + (isUncompressed() ? UNCOMPRESSED : "")))
  );
}
