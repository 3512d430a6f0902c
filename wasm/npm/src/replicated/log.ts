// The core with its storage and the user's state: it executes what is chosen, and takes snapshots.

import type * as api from "@synodlab/synod";
import { Replica } from "../replica";
import { MAX_COMMAND_BYTES, type Machine } from "./machine";
import { pack, unpack } from "./parts";
import type { Store } from "./store";

/** A snapshot is due when the log has grown by this much, or by the last snapshot's size. */
const SNAPSHOT_BYTES = 1 << 20;
/** About what an entry takes in memory besides its bytes. */
const ENTRY_OVERHEAD = 256;
export const ELECTION_MS = 1000;

export class Log {
  /** The last slot that the state has executed. */
  applied = 0;
  /** The entries since the snapshot before the last one, for peers that are behind. */
  private entries = new Map<number, Uint8Array>();
  private snapshotSlot = 0;
  /** How much the log may still grow until the next snapshot. */
  private room = SNAPSHOT_BYTES;

  private constructor(
    readonly replica: api.Replica,
    private store: Store,
    private machine: Machine,
  ) {}

  /** Opens the replica at time 0. */
  static async open(node: number, store: Store, machine: Machine): Promise<Log> {
    const saved = store.snapshot();
    const [bytes, state] = saved ? unpack(saved.bytes) : [];
    const replica = await Replica.open({
      ...{ node, disk: store.disk, founders: store.get("founders")!, now: 0 },
      ...{ entryBytes: MAX_COMMAND_BYTES, electionMs: ELECTION_MS, records: store.records() },
      checkpoint: saved && { slot: saved.slot, bytes: bytes! },
    });
    const log = new Log(replica, store, machine);
    if (saved) {
      machine.restore(state!);
      log.applied = log.snapshotSlot = saved.slot;
      log.room = Math.max(SNAPSHOT_BYTES, saved.bytes.length);
    }
    return log;
  }

  /** Does all that the core asks for. `react` gets each output once its entries are executed. */
  flush(react: (out: api.Output) => void): void {
    for (let more = true; more; ) {
      const out = this.replica.drain();
      for (const { slot, command, bytes } of out.chosen) {
        if (command) this.machine.apply(command.data);
        this.entries.set(slot, bytes);
        this.applied = slot;
        this.room -= bytes.length + ENTRY_OVERHEAD;
      }
      // Messages go first, or they would wait for the writes that follow.
      react(out);
      this.store.append(out.write);
      if (out.write.length) this.replica.persisted(out.write.at(-1)!.index);
      more = out.write.length > 0 || out.behind.length > 0;
    }
    if (this.room < 0) this.snapshot(react);
  }

  /** Sends a peer the entries that it lacks. It returns false if the peer needs a snapshot. */
  supply(peer: api.Behind): boolean {
    return this.replica.supply(peer, (slot) => this.entries.get(slot));
  }

  /** Takes the snapshot of a peer, unless this replica has got as far meanwhile. */
  install(slot: number, snapshot: Uint8Array, react: (out: api.Output) => void): void {
    this.flush(react);
    if (slot <= this.replica.status.chosen) return;
    const [bytes, state] = unpack(snapshot);
    this.machine.restore(state!);
    this.replica.installed({ slot, bytes: bytes! });
    this.applied = slot;
    // This stores the new state in the same commit, with the record that a log must begin with.
    this.room = -1;
    this.flush(react);
  }

  private snapshot(react: (out: api.Output) => void): void {
    const checkpoint = this.replica.checkpoint();
    const bytes = pack([checkpoint.bytes, this.machine.save()]);
    this.room = Math.max(SNAPSHOT_BYTES, bytes.length);
    this.flush(react);
    this.store.saveSnapshot(checkpoint.slot, this.replica.snapshotted(checkpoint), bytes);
    for (const slot of this.entries.keys())
      if (slot <= this.snapshotSlot) this.entries.delete(slot);
    this.snapshotSlot = checkpoint.slot;
  }
}
