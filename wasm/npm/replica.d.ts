// One node of a replicated log, for programs that supply their own storage and network. synod.d.ts
// exports these declarations.

/**
 * One node of a replicated log. A replica does no I/O: you pass it messages and the time, call
 * `drain`, and carry out the output. Every `now` argument is in milliseconds, and must come from
 * the same monotonic clock. Byte arrays are copied in both directions. A replica does not need to
 * be closed.
 */
export interface Replica {
  readonly status: Status;
  /**
   * Processes a message from a peer. Messages may be lost, delayed, duplicated or reordered, but
   * must not be altered. Each consists of the 16-byte cluster ID and the core's encoding. Throws
   * if the message is malformed, or is for another node or cluster. The replica stays usable.
   */
  step(message: Uint8Array, now: number): void;
  /** Handles expired timers. You must call it at `wakeAt`, and may call it at any other time. */
  tick(now: number): void;
  /**
   * Proposes a command. If the command gets a slot, a later call to `drain` reports its outcome in
   * `fates`.
   */
  propose(command: Command): { slot: number; refused?: never } | Refused;
  /**
   * Requests a linearizable read. A later call to `drain` reports in `reads` when you may answer it
   * from your state.
   */
  read(now: number): { round: number; refused?: never } | Refused;
  /** Returns the output that has accumulated since the last call. */
  drain(): Output;
  /** Reports that all records up to this index are durable. Call `drain` afterward. */
  persisted(index: number): void;
  /**
   * Sends missing entries to a peer listed in `Output.behind`. The message appears in the next
   * drain. `entry` must return the `bytes` of the slot's entry in `Output.chosen`, or undefined if
   * you no longer have them. Returns false if the peer needs a snapshot instead.
   */
  supply(peer: Behind, entry: (slot: number) => Uint8Array | undefined): boolean;
  /**
   * Proposes a new set of voters. `era` is the number of the configuration to replace, and comes
   * from `status.era`. A later call to `drain` reports the outcome in `fates`.
   */
  reconfigure(era: number, voters: Disks): { slot: number; refused?: never } | Refused;
  /**
   * Returns the replica's part of a snapshot. Store it together with your state after executing all
   * drained entries.
   */
  checkpoint(): Owned & Checkpoint;
  /**
   * Reports that a snapshot is durable. You may delete the records below the returned index.
   * Records for slots that were undecided at the checkpoint stay until the next snapshot.
   */
  snapshotted(checkpoint: Checkpoint): number;
  /**
   * Reports that you have durably stored a newer snapshot from a peer, and restored your state from
   * it. A snapshot may be delayed or repeated, so restore it only if `checkpoint.slot` is greater
   * than `status.chosen` at that moment. A checkpoint does not identify its cluster, so first check
   * that the sender has the same `founders`.
   */
  installed(checkpoint: Checkpoint): void;
}

export const Replica: {
  /**
   * Starts a node. The first call to `drain` returns the chosen entries from the stored records
   * again, so that you can rebuild your state.
   */
  open(config: Config): Promise<Replica>;
};

/** Maps node numbers, from 0 to 15, to disk IDs. It may be an array or an object. */
export type Disks = { readonly [node: number]: string };

export interface Config {
  /** This node's number, from 0 to 15. */
  node: number;
  /**
   * The ID of this node's log. Generate it with `crypto.randomUUID()` when you create the log, and
   * store it with the log, so that losing the log also loses the ID.
   */
  disk: string;
  /**
   * The initial voters. Like `name`, `window` and `entryBytes`, this must be the same on all nodes
   * and must never change.
   */
  founders: Disks;
  /** All stored records from `Output.write`, in order. It is empty at the first start. */
  records: Iterable<LogRecord> | AsyncIterable<LogRecord>;
  /** The checkpoint of the snapshot from which you restored your state, if any. */
  checkpoint?: Checkpoint | undefined;
  now: number;
  /** The cluster's name, of at most 64 bytes. Default: "synod". */
  name?: string;
  /**
   * The maximum number of slots in flight, which must be a power of two up to 65,536. Default: 256.
   */
  window?: number;
  /** The maximum size of a command, up to 512 KiB. Default: 64 KiB. */
  entryBytes?: number;
  /**
   * The election timeout. A node starts an election after one to two times this long without a
   * leader. Default: 1,000.
   */
  electionMs?: number;
  /** The nodes that a new node contacts to find the cluster, in addition to the initial voters. */
  contacts?: readonly number[];
}

export interface Status {
  role: "follower" | "candidate" | "leader";
  /** The last known leader. This is only a hint, because leadership may have changed. */
  leader: number | undefined;
  /** The highest slot up to which this node knows every chosen entry. */
  chosen: number;
  /** Whether this node votes. It is only a learner until a configuration includes its disk. */
  votes: boolean;
  /**
   * The number of the newest configuration. A configuration takes effect `Config.window` slots
   * after the slot in which it was chosen.
   */
  era: number;
  /**
   * The newest configuration that is known to stay in effect even if all nodes lose power, as of
   * the last `drain`. Once it equals `era`, you may switch off the nodes that are not in `voters`.
   */
  settled: number;
  voters: Disks;
}

/**
 * A command that is proposed twice may be chosen twice. Use `client` and `seq` to detect
 * duplicates.
 */
export interface Command {
  /** The client's ID, which must be at least 1. */
  client: number;
  seq: number;
  data: Uint8Array;
}

/**
 * The replica rejected the request, which had no effect. After "not leader", retry at
 * `status.leader`. After "electing" or "full", retry later.
 */
export interface Refused {
  refused: "not leader" | "electing" | "full" | "too large" | "duplicate" | "malformed" | "stale";
}

/**
 * Bytes that the replica has allocated for you. You can pass them to `fetch` and `WebSocket.send`.
 */
export interface Owned {
  bytes: Uint8Array<ArrayBuffer>;
}

export interface Output {
  /**
   * Messages that you may send immediately. The replica holds back any message that must wait for a
   * disk write.
   */
  send: { to: number; bytes: Uint8Array<ArrayBuffer> }[];
  /** Records to append to the log in this order. Call `persisted` once they are durable. */
  write: (Owned & LogRecord)[];
  /** Entries to execute in this order, before you handle any of the fields below. */
  chosen: (Owned & { command: { data: Uint8Array<ArrayBuffer> } | undefined } & Entry)[];
  fates: Fate[];
  /**
   * The results of reads. Each result applies to the reads for which `read` returned this `round`
   * or an earlier one. If `confirmed` is true, answer those reads. Otherwise request them again.
   */
  reads: { round: number; confirmed: boolean }[];
  /** Peers that need entries which the replica no longer has in memory. See `Replica.supply`. */
  behind: Behind[];
  /** The time at which you must next call `tick`. */
  wakeAt: number;
}

export interface LogRecord {
  /** The record's position in this disk's log, counting from 1. */
  index: number;
  /** The record in the core's format, which every later release can read. It has no checksum. */
  bytes: Uint8Array;
}

export interface Entry {
  slot: number;
  /** Undefined if the slot holds a no-op or another entry that is internal to the protocol. */
  command: Command | undefined;
  /** The encoded entry, which includes the command's data. Keep it for `Replica.supply`. */
  bytes: Uint8Array;
}

/**
 * The outcome of a command that was proposed at this node. `client` and `seq` are 0 for a change of
 * voters.
 */
export interface Fate {
  slot: number;
  client: number;
  seq: number;
  /**
   * "decided" means that the command was chosen, and "lost" that another entry was chosen in its
   * slot. "unknown" means that a snapshot skipped the slot. "superseded" means that a change of
   * voters had no effect, because another change was chosen first.
   */
  outcome: "decided" | "lost" | "unknown" | "superseded";
}

export interface Behind {
  node: number;
  /** The peer's incarnation, which distinguishes the successive disks of one node. */
  life: number;
  /** The first and last slots that the peer is missing. */
  first: number;
  last: number;
}

export interface Checkpoint {
  /** The last slot whose entry is included in the snapshot's state. */
  slot: number;
  bytes: Uint8Array;
}
