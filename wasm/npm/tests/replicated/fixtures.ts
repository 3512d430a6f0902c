// Classes and helpers for the tests of Replicated, which run on the model of the platform.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type GroupClient, group, Replicated } from "@synodlab/synod";
import type { Code, ObjectId } from "../../src/testing/object";
import { Platform } from "../../src/testing/platform";

export const NODES = [0, 1, 2];
/** Long enough for a group to fall asleep and be evicted. */
export const QUIET_MS = 20_000;
export const SEED = Number(process.env.SYNOD_SEED ?? 1);
export const SOAK = Boolean(process.env.SYNOD_SOAK);

export interface Command {
  op: string;
  value?: unknown;
  inMs?: number;
}

/** Returns a class without a version that keeps a list. `Base` may be the previous release's. */
export function listOn(Base: typeof Replicated) {
  return class List extends Base<Command> {
    items: unknown[] = [];

    apply({ op, value, inMs = 0 }: Command, time: number, _version: number): unknown {
      if (op === "add") return this.items.push(value);
      if (op === "later") return this.proposeAt(time + inMs, { op: "add", value });
      if (op === "echo") return value;
      if (op === "time") return time;
      throw Object.assign(new Error("unknown command"), { name: "Unknown", status: 409, value });
    }

    override query(query: unknown, time: number): unknown {
      return query === "time" ? time : this.items;
    }

    save(): unknown {
      return this.items;
    }

    restore(saved: unknown): void {
      this.items = saved as unknown[];
    }
  };
}

export const V0 = listOn(Replicated);

export class V1 extends V0 {
  static version = 1;
}

export class V2 extends V1 {
  static override version = 2;

  override apply(command: Command, time: number, version: number): unknown {
    if (command.op === "prepend") return this.items.unshift(command.value);
    return super.apply(command, time, version);
  }
}

/** Like V1 and V2, but these say which version each command needs. */
export class Listing1 extends V1 {
  static versionOf = ({ op }: Command) => ({ add: 1, time: 1, later: 1 })[op];
}

export class Listing2 extends V2 {
  static versionOf = ({ op }: Command) => ({ add: 1, time: 1, later: 1, prepend: 2 })[op];
}

export const add = (value: unknown): Command => ({ op: "add", value });
export const prepend = (value: unknown): Command => ({ op: "prepend", value });

type Fetch = (send: () => Promise<unknown>, query: URLSearchParams) => Promise<unknown>;

/** One group, with the name "g". */
export class Rig {
  readonly group: GroupClient;

  constructor(readonly platform: Platform) {
    this.group = group(platform.namespace, "g");
  }

  object(node: number | string) {
    return this.platform.object(`g/${node}`);
  }

  deploy(code: Code, nodes = NODES): void {
    for (const node of nodes) {
      this.object(node).code = code;
      this.object(node).evict();
    }
  }

  /**
   * Returns a client whose requests go through `fetch`. They cannot be canceled, so that a test can
   * deliver one after its call has ended, as a network may.
   */
  through(fetch: Fetch): GroupClient {
    const { namespace } = this.platform;
    const get = (id: ObjectId, options: object) => ({
      synodPlainObject: namespace.get(id, options).synodPlainObject,
      fetch(url: string, init: RequestInit) {
        const send = () => namespace.get(id, options).fetch(url, { ...init, signal: null });
        return fetch(send, new URL(url).searchParams);
      },
    });
    return group({ idFromName: (name: string) => namespace.idFromName(name), get }, "g");
  }

  /** Returns a client that reaches only one replica. */
  via(node: number): GroupClient {
    return this.through((send, query) =>
      query.get("to") === String(node) ? send() : Promise.reject(new Error("no route")),
    );
  }

  fact(node: number, name: string) {
    const [row] = this.object(node).database.exec(
      "SELECT value FROM synod_facts WHERE name = ?",
      name,
    );
    return row && JSON.parse(row.value as string);
  }

  snapshotSlots(): number[] {
    return NODES.map((node) => this.fact(node, "snapshot")?.slot ?? 0);
  }

  snapshotBytes(node: number): number {
    const rows = this.object(node).database.exec("SELECT bytes FROM synod_snapshot");
    return rows.reduce((sum, row) => sum + (row.bytes as ArrayBuffer).byteLength, 0);
  }

  /** Makes the log long enough for a snapshot without changing the list, and waits for it. */
  async fillLog(commands = 2): Promise<void> {
    for (let i = 0; i < commands; i++)
      await this.group.propose({ op: "time", value: "x".repeat(60_000) });
    await this.platform.sleep(QUIET_MS);
  }

  async problems(): Promise<string> {
    return (await this.group.status()).problems.join("\n");
  }

  /** Checks that every replica has these items, and that the group is healthy. */
  async expect(items: unknown[]): Promise<void> {
    for (const node of NODES) assert.deepEqual(await this.via(node).read(), items);
    assert.equal(await this.problems(), "");
  }

  /** Adds numbers while `work` runs, and checks that each acknowledged one is there once. */
  async underLoad(work: () => Promise<unknown>): Promise<{ failed: number }> {
    const acknowledged: number[] = [];
    let [running, failed] = [true, 0];
    const load = async () => {
      for (let n = 0; running; n++) {
        await this.group.propose(add(n)).then(
          () => acknowledged.push(n),
          () => failed++,
        );
        await this.platform.sleep(50);
      }
    };
    const stop = () => {
      running = false;
    };
    await Promise.all([load(), work().finally(stop)]);
    const items = await this.group.read<number[]>();
    assert.ok(acknowledged.length > 0);
    assert.deepEqual(
      items.filter((n) => acknowledged.includes(n)),
      acknowledged,
    );
    await this.expect(items);
    return { failed };
  }
}

type Body<T> = (rig: Rig, platform: Platform) => Promise<T>;

export function run<T>(code: Code, body: Body<T>, seed = SEED): Promise<T> {
  return Platform.run({ seed, code }, async (platform) => {
    platform.network.latencyMs = () => 5 + platform.random.below(20);
    const result = await body(new Rig(platform), platform);
    assert.deepEqual(
      platform.aborts.filter((why) => !why.includes("destroyed")),
      [],
    );
    return result;
  });
}

export function scenario(name: string, code: Code, body: Body<void>): void {
  void test(name, () => run(code, body));
}

/** Returns how long `work` takes in virtual time. */
export async function duration(work: Promise<unknown>): Promise<number> {
  const start = Date.now();
  await work;
  return Date.now() - start;
}

/** Returns a class that counts its commands, each of which is the length of its result. */
export function verboseOn(Base: typeof Replicated) {
  return class Verbose extends Base<number> {
    static version = 1;
    count = 0;

    apply(length: number): string {
      return String(++this.count).padEnd(length, ']"x');
    }

    override query(): number {
      return this.count;
    }

    save(): number {
      return this.count;
    }

    restore(count: number): void {
      this.count = count;
    }
  };
}
