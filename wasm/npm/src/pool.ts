// Keeps the replicas of all Durable Objects in an isolate in one instance of the program.
//
// Cloudflare does not tell an object that it is evicted or aborted, and finalizers may never run.
// The pool therefore closes replicas that have stopped calling it. That is safe even if the owner
// is still alive: to Paxos it is a crash, after which the owner reopens the replica from storage.

import type * as api from "@synodlab/synod";
import { Instance } from "../../../playground/src/engine/instance";
import { wasi } from "../../../playground/src/engine/wasi";
import { Handle, Host } from "./host";
import { load, type Program } from "./program";
import { Driver } from "./replica";

/** No replica is opened while the others use more than this, half of an isolate's memory. */
const MAX_BYTES = 64_000_000;
/** A replica that is awake is drained several times a second. After this long, it is abandoned. */
const ABANDONED_MS = 10_000;
/** The same limit while memory is short. */
const ABANDONED_WHEN_FULL_MS = 1000;

let program: Program | undefined;
let host: Host | undefined;
const replicas = new Set<Shared>();

/** A replica in the shared instance. After it is closed, its other methods throw. */
export class Shared extends Driver {
  drainedAt = performance.now();

  constructor(
    private handle: Handle,
    config: api.Config,
  ) {
    super(handle, config);
  }

  /** Whether the replica was closed by its owner, by the pool, or by a failure of the program. */
  get closed(): boolean {
    return this.handle.closed;
  }

  close(): void {
    replicas.delete(this);
    this.handle.close();
  }

  override drain(): api.Output {
    this.drainedAt = performance.now();
    return super.drain();
  }
}

export function setPoolProgram(given: Program): void {
  program = given;
}

/** Loads synod.wasm, unless the pool has a program already. Call it before openShared. */
export async function loadPool(): Promise<void> {
  program ??= await load();
}

/**
 * Starts an instance synchronously. A promise would belong to the object that created it, and might
 * never settle for the others if that object were evicted.
 */
function startHost({ module, pages }: Program): Host {
  const [system, memory] = [wasi(), new WebAssembly.Memory({ initial: pages })];
  const made = new WebAssembly.Instance(module, { ...system.imports, edge: { memory } });
  return new Host(new Instance(module, system, made), memory);
}

/** Closes the replicas that have been unused for `idleMs`, and reports whether another one fits. */
function reclaim(from: Host, idleMs: number): boolean {
  const now = performance.now();
  for (const replica of replicas) {
    // Each object's clock advances only with its own events, so a live replica may be slightly
    // ahead. One that is far ahead is left over from an earlier run of the simulation.
    if (Math.abs(now - replica.drainedAt) > idleMs) replica.close();
  }
  return !from.call("replicasExceed", MAX_BYTES);
}

export function openShared(config: api.Config & { records: Iterable<api.LogRecord> }): Shared {
  if (!host || host.broken) host = startHost(program!);
  if (!reclaim(host, ABANDONED_MS) && !reclaim(host, ABANDONED_WHEN_FULL_MS))
    throw new Error(
      `this isolate has no memory for more than its ${replicas.size} active replicas`,
    );
  const handle = new Handle(host);
  try {
    const replica = new Shared(handle, config);
    for (const record of config.records) replica.replay(record, config.checkpoint);
    replica.start(config.checkpoint);
    replicas.add(replica);
    return replica;
  } catch (error) {
    handle.close();
    throw error;
  }
}
