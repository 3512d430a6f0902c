// The worker of the page holds its cores: each is an instance of synod.wasm, with a run of its own.
// Each question to one is a promise.

import type { Answer, Stream } from "./abi";
import { Core } from "./core";
import type { FromCore, ToCore } from "./hosts";
import { PLAIN } from "./load";
import { fileOf, isPlain, trusted } from "./site";

interface Waiting {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

export class Cores {
  private waiting = new Map<number, Waiting>();
  private open = new Map<number, Core>();
  private asked = 0;
  private made = 0;

  constructor(private worker: Worker) {
    worker.onmessage = (event: MessageEvent<FromCore>) => {
      const data = event.data;
      if ("stream" in data) this.open.get(data.core)?.receive(data);
      else this.settle(data);
    };
    worker.onerror = (event) =>
      this.rejectAll(new Error(event.message || "the worker of this page stopped"));
  }

  /** One core more. It takes memory from its first question on, until it is closed. */
  create(onStream: (s: Stream) => void): Core {
    const core = new Core(this, ++this.made, onStream);
    this.open.set(this.made, core);
    return core;
  }

  /** Frees the memory of a core. What it was asked last may stay without an answer. */
  close(core: number): void {
    this.open.delete(core);
    this.send({ core, close: true });
  }

  ask<T>(core: number, op: string, args: unknown[]): Promise<T> {
    const id = ++this.asked;
    this.send({ core, id, op, args });
    return new Promise<T>((resolve, reject) => {
      this.waiting.set(id, { resolve: resolve as (v: unknown) => void, reject });
    });
  }

  private send(message: ToCore): void {
    this.worker.postMessage(message);
  }

  private settle(answer: Answer): void {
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

/** Starts the worker beside this page. Its address is fixed, which is why a policy may allow it. */
export function startWorker(): Worker {
  return new Worker(trusted(fileOf("worker.js") + (isPlain() ? PLAIN : "")));
}
