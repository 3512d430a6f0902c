// A cluster of replicas in virtual time, driven as wasm/docs/replica.md describes. Each replica's
// state is the list of the sequence numbers that it has executed.

import type { Checkpoint, Fate, LogRecord, Output } from "@synodlab/synod";
import { Replica } from "@synodlab/synod";
import { equal, holds } from "./claim.js";

export const diskId = (n: number) => `00000000-0000-4000-8000-${String(n).padStart(12, "0")}`;
export const FOUNDERS = [0, 1, 2].map(diskId);

interface Snapshot {
  founders: string[];
  checkpoint: Checkpoint;
  state: number[];
}

interface Disk {
  id: string;
  records: LogRecord[];
  snapshot?: Snapshot;
}

export interface Member {
  node: number;
  replica: Replica;
  disk: Disk;
  /** Records that are written but not yet durable, and that a crash would lose. */
  unsynced: LogRecord[];
  /** A peer's snapshot that is stored, but not installed yet. */
  received?: Snapshot | undefined;
  state: number[];
  entries: Map<number, Uint8Array>;
  reads: Output["reads"];
  wakeAt: number;
}

export class Cluster {
  now = 1_800_000_000_000.25;
  disks: Disk[] = FOUNDERS.map((id) => ({ id, records: [] }));
  up = new Map<number, Member>();
  fates: Fate[] = [];
  supplied = 0;
  installed = 0;
  /** The snapshots that are in flight. */
  offers: { to: number; snapshot: Snapshot }[] = [];
  private flying: Output["send"] = [];
  private chosen = new Map<number, string>();
  private seq = 0;

  constructor(private seed: number) {}

  random(below: number): number {
    this.seed = (Math.imul(this.seed, 1664525) + 1013904223) >>> 0;
    return (this.seed >>> 8) % below;
  }

  async start(node: number): Promise<void> {
    const disk = this.disks[node]!;
    const replica = await Replica.open({
      ...{ node, disk: disk.id, founders: FOUNDERS, window: 8, electionMs: 300, now: this.now },
      ...{ records: disk.records, checkpoint: disk.snapshot?.checkpoint },
    });
    const state = [...(disk.snapshot?.state ?? [])];
    const entries = new Map();
    this.up.set(node, {
      node,
      replica,
      disk,
      state,
      entries,
      unsynced: [],
      reads: [],
      wakeAt: 0,
    });
  }

  until<T>(what: string, found: () => T): NonNullable<T> {
    for (let turns = 0; turns < 5000; turns++) {
      const value = found();
      if (value) return value;
      this.turn();
    }
    throw new Error(`never: ${what}`);
  }

  leader(): Member {
    const leads = (m: Member) => m.replica.status.role === "leader";
    return this.until("a leader", () => [...this.up.values()].find(leads));
  }

  /**
   * Proposes the given number of commands. It returns once each has a slot, so the last ones are
   * still in flight.
   */
  propose(commands: number): void {
    for (let i = 0; i < commands; i++) {
      const command = { client: 2 ** 40, seq: ++this.seq, data: Uint8Array.of(0, this.seq) };
      this.until("a slot", () => !this.leader().replica.propose(command).refused);
    }
  }

  /** Waits until all nodes that are up have every command that was reported as decided. */
  settle(): void {
    this.propose(1);
    const members = [...this.up.values()];
    this.until("all execute", () => members.every((m) => m.state.includes(this.seq)));
    for (const m of members) equal(m.state, members[0]!.state, `state of node ${m.node}`);
    for (const { client, seq, outcome } of this.fates)
      if (client && outcome !== "unknown")
        equal(members[0]!.state.includes(seq), outcome === "decided", `${seq} is ${outcome}`);
  }

  snapshot(m: Member): void {
    this.install(m); // otherwise an older snapshot could replace the stored one
    this.drain(m);
    const checkpoint = m.replica.checkpoint();
    m.disk.snapshot = { founders: FOUNDERS, checkpoint, state: [...m.state] };
    m.entries.clear();
    this.drain(m);
    this.sync(m);
    const first = m.replica.snapshotted(checkpoint);
    m.disk.records = m.disk.records.filter((record) => record.index >= first);
  }

  /**
   * Advances time by 10 ms. On average, one message in twenty is lost, one is delayed, and one is
   * duplicated. Snapshots are delayed and duplicated much more often.
   */
  turn(): void {
    this.now += 10;
    for (const message of this.flying.splice(0)) {
      const luck = this.random(20);
      if (luck === 1 || luck === 2) this.flying.push(message);
      if (luck >= 2) this.up.get(message.to)?.replica.step(message.bytes, this.now);
    }
    for (const offer of this.offers.splice(0)) {
      if (this.random(4)) this.offers.push(offer);
      if (this.random(2)) this.receive(this.up.get(offer.to), offer.snapshot);
    }
    for (const m of this.up.values()) {
      if (this.random(2)) this.install(m);
      if (this.random(2)) this.sync(m);
      if (this.now >= m.wakeAt) m.replica.tick(this.now);
      this.drain(m);
    }
  }

  private sync(m: Member): void {
    m.disk.records.push(...m.unsynced.splice(0));
    m.replica.persisted(m.disk.records.at(-1)?.index ?? 0);
  }

  private drain(m: Member): void {
    const out = m.replica.drain();
    this.flying.push(...out.send);
    this.fates.push(...out.fates);
    m.unsynced.push(...out.write);
    m.reads.push(...out.reads);
    m.wakeAt = out.wakeAt;
    for (const { slot, command, bytes } of out.chosen) {
      equal(String(bytes), this.chosen.get(slot) ?? String(bytes), `entry of slot ${slot}`);
      this.chosen.set(slot, String(bytes));
      m.entries.set(slot, bytes);
      if (!command) continue;
      equal([command.client, ...command.data], [2 ** 40, 0, command.seq % 256], "a command");
      m.state.push(command.seq);
    }
    for (const peer of out.behind) {
      if (m.replica.supply(peer, (slot) => m.entries.get(slot))) {
        this.supplied++;
        continue;
      }
      holds(m.disk.snapshot, "a node that lacks entries has a snapshot");
      this.offers.push({ to: peer.node, snapshot: m.disk.snapshot });
    }
  }

  /** Stores a peer's snapshot, unless it must be ignored. */
  private receive(m: Member | undefined, snapshot: Snapshot): void {
    if (!m?.disk.records.length || String(snapshot.founders) !== String(FOUNDERS)) return;
    const stored = m.disk.snapshot?.checkpoint.slot ?? 0;
    if (snapshot.checkpoint.slot <= Math.max(m.replica.status.chosen, stored)) return;
    m.disk.snapshot = snapshot;
    m.received = snapshot;
  }

  /** Installs the received snapshot, unless the replica has caught up while it was being stored. */
  private install(m: Member): void {
    const snapshot = m.received;
    m.received = undefined;
    if (!snapshot || snapshot.checkpoint.slot <= m.replica.status.chosen) return;
    m.state = [...snapshot.state];
    m.replica.installed(snapshot.checkpoint);
    this.installed++;
  }
}
