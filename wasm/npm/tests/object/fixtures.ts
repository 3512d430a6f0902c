// Classes and helpers for the tests of `replicate`, which run on the model of the platform.

import { replicate, type StubOptions, stub } from "@synodlab/synod";
import type { ObjectId } from "../../src/testing/object";
import type { Platform } from "../../src/testing/platform";
import { NODES, type Rig } from "../replicated/fixtures";

export interface Context {
  id: { name: string };
  blockConcurrencyWhile<T>(work: () => Promise<T>): Promise<T>;
  storage: {
    get<T = unknown>(key: string): Promise<T | undefined>;
    put(key: string, value: unknown): Promise<void>;
    transaction<T>(work: (txn: Context["storage"]) => Promise<T>): Promise<T>;
    kv: {
      get<T = unknown>(key: string): T | undefined;
      put(key: string, value: unknown): void;
      delete(key: string): boolean;
      list(options?: object): Iterable<[string, unknown]>;
    };
    transactionSync<T>(work: () => T): T;
    setAlarm(time: number): Promise<void>;
    deleteAlarm(): Promise<void>;
  };
}

/** What the classes have done, including the runs that did not count. */
export const seen = { runs: 0 };

export class Store {
  protected kv: Context["storage"]["kv"];
  private cachedTotal: number;

  constructor(
    protected ctx: Context,
    protected env: Record<string, unknown>,
  ) {
    this.kv = ctx.storage.kv;
    this.cachedTotal = this.kv.get<number>("total") ?? 0;
  }

  add(): number {
    seen.runs++;
    this.kv.put("total", ++this.cachedTotal);
    return this.cachedTotal;
  }

  total(): number {
    return this.cachedTotal;
  }

  /** Returns a ticket, or null if the seat is taken. */
  hold(seat: string): string | null {
    seen.runs++;
    if (this.kv.get(seat)) return null;
    const ticket = crypto.randomUUID();
    this.kv.put(seat, ticket);
    return ticket;
  }

  holdOrThrow(seat: string): void {
    if (!this.hold(seat)) throw Object.assign(new RangeError("taken"), { seat });
  }

  put(key: string, value: unknown): void {
    this.kv.put(key, value);
  }

  get(key: string): unknown {
    seen.runs++;
    return this.kv.get(key);
  }

  delete(key: string): boolean {
    return this.kv.delete(key);
  }

  keys(options?: object): string[] {
    return Array.from(this.kv.list(options), ([key]) => key);
  }

  fill(prefix: string, count: number, text: string, repeats: number): void {
    for (let i = 0; i < count; i++) this.kv.put(prefix + i, text.repeat(repeats));
  }

  wakeIn(ms: number): void {
    void this.ctx.storage.setAlarm(Date.now() + ms);
  }

  alarm(_info: { retryCount: number; isRetry: boolean }): void {
    this.add();
  }
}

export const STORE = replicate(Store);

export function client<T = Store>({ namespace }: Platform, options: StubOptions = {}) {
  return stub<T>(namespace, "g", options);
}

type Fetch = (send: () => Promise<unknown>, node: number) => Promise<unknown>;

/** Returns a stub whose requests go through `fetch`, and cannot be canceled. */
export function through<T = Store>(
  { namespace }: Platform,
  fetch: Fetch,
  options: StubOptions = {},
) {
  const get = (id: ObjectId) => ({
    fetch(url: string, init: RequestInit) {
      const send = () => namespace.get(id).fetch(url, { ...init, signal: null });
      return fetch(send, Number(new URL(url).searchParams.get("to")));
    },
  });
  const idFromName = (name: string) => namespace.idFromName(name);
  return stub<T>({ idFromName, get }, "g", options);
}

/** Returns a stub that reaches only one replica. */
export function via<T = Store>(platform: Platform, node: number, options: StubOptions = {}) {
  const fetch: Fetch = (send, to) =>
    to === node ? send() : Promise.reject(new Error("no route"));
  return through<T>(platform, fetch, options);
}

/** Returns the leader, and then the other two replicas. */
export async function roles(rig: Rig): Promise<[number, number, number]> {
  const { leader } = await rig.group.status();
  return [leader!, ...NODES.filter((node) => node !== leader)] as [number, number, number];
}

/** Cuts a replica off from its peers, but not from its callers. */
export function separate({ network }: Platform, node: number): void {
  for (const peer of NODES) {
    network.cut(`g/${node}`, `g/${peer}`);
    network.cut(`g/${peer}`, `g/${node}`);
  }
}
