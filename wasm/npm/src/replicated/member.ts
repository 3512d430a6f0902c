// One replica at work. It takes requests to the leader, helps peers that are behind, and sleeps
// when the group is idle.
//
// Work for a client keeps a replica awake for a while, and so do the messages of a peer that has
// such work. Other messages do not, so all three fall asleep at about the same time. The core's
// clock stands still meanwhile, which is safe because it has no leases.

import type * as api from "@synodlab/synod";
import { reason } from "../error";
import { type Address, randomId } from "./address";
import { type Flags, type Frame, Links, type Listener } from "./links";
import { ELECTION_MS, type Log } from "./log";
import type { Envelope, Machine } from "./machine";
import type { ObjectState } from "./runtime";
import { PIECE_BYTES, type Store } from "./store";

/** How long a replica works on a request before its caller should try another one. */
export const PATIENCE_MS = 3000;
const BUSY_MS = 500;
const IDLE_MS = 3000;
const RETRY_MS = 300;
const SNAPSHOT_AGAIN_MS = 2000;
const MAX_REQUESTS = 4096;

/** A command or a read of one of this replica's callers. */
interface Request {
  frame: Frame;
  bytes?: Uint8Array;
  /** Returns the outcome, once there is one. */
  outcome(): string | undefined;
  end(outcome: string | undefined): void;
  deadline: number;
  sentTo?: number;
  sentAt?: number;
  /** For a read: the leader has confirmed that a state with this slot is recent enough. */
  slot?: number;
}

/** Who waits for the confirmation of a read. */
type Asker = [node: number, id: string];

export class Member implements Listener {
  readonly links: Links;
  private requests = new Map<string, Request>();
  /** What waits at the leader: for room in the window, for a round, and for its confirmation. */
  private commands = new Map<string, api.Command>();
  private askers: Asker[] = [];
  private rounds = new Map<number, Asker[]>();
  private helped = new Map<number, { first: number; snapshotAt: number }>();
  private incoming: { from: number; slot: number; bytes: Uint8Array; at: number } | undefined;

  private timer: ReturnType<typeof setTimeout> | undefined;
  private dueAt = 0;
  private busyUntil = 0;
  private awakeUntil = 0;
  /** The core's clock, and the real time at which it was read; 0 while this replica sleeps. */
  private clock = 0;
  private clockAt = 0;
  private hurried = false;

  constructor(
    private state: ObjectState,
    address: Address,
    private node: number,
    private store: Store,
    private machine: Machine,
    private log: Log,
  ) {
    this.links = new Links(address, node, store.disk, this);
  }

  get asleep(): boolean {
    return !this.clockAt;
  }

  get leader(): number {
    return this.log.replica.status.leader ?? this.node;
  }

  /** Returns the outcome of a command, or undefined if there is none in time. */
  propose(body: string): Promise<string | undefined> {
    const { id }: Envelope = JSON.parse(body);
    const outcome = () => this.machine.recall(String(id));
    const bytes = new TextEncoder().encode(body);
    return this.wait(String(id), { frame: { kind: "forward", id }, bytes, outcome });
  }

  /** The same for a read. */
  read(body: string): Promise<string | undefined> {
    const [{ query }, id] = [JSON.parse(body), String(randomId())];
    const outcome = () => {
      const slot = this.requests.get(id)?.slot ?? Number.POSITIVE_INFINITY;
      return this.log.applied >= slot ? this.machine.query(query) : undefined;
    };
    return this.wait(id, { frame: { kind: "ask", id }, outcome });
  }

  /** Keeps this replica awake for a while. */
  wake(): void {
    this.clockAt ||= Date.now();
    this.awakeUntil = Date.now() + IDLE_MS;
    this.schedule(0);
  }

  flags(): Flags {
    return { busy: Date.now() < this.busyUntil, reading: this.rounds.size > 0 };
  }

  receive(from: number, disk: string, flags: Flags, frames: [Frame, Uint8Array][]): void {
    this.guard(() => {
      if (flags.busy) this.wake();
      if (flags.reading) this.store.fence();
      this.hurry();
      for (const [frame, bytes] of frames) this.take(from, frame, bytes);
      // A peer with another disk has lost its storage, and votes again only as a new member.
      const { role, era, voters } = this.log.replica.status;
      if (role === "leader" && voters[from] !== disk)
        this.log.replica.reconfigure(era, { ...voters, [from]: disk });
      this.schedule(0);
    });
  }

  private async wait(
    id: string,
    request: Pick<Request, "frame" | "bytes" | "outcome">,
  ): Promise<string | undefined> {
    if (this.requests.size >= MAX_REQUESTS) return undefined;
    this.requests.get(id)?.end(undefined); // its caller has given up, and tries again
    this.work();
    const deadline = Date.now() + PATIENCE_MS;
    return new Promise((end) => this.requests.set(id, { ...request, end, deadline }));
  }

  private work(): void {
    this.busyUntil = Date.now() + BUSY_MS;
    this.wake();
  }

  private now(): number {
    const at = Math.max(Date.now(), this.clockAt);
    this.clock += at - this.clockAt;
    this.clockAt = at;
    return this.clock;
  }

  /**
   * Spares the first request after an eviction the wait for a leader that is probably gone too. The
   * core still does not stand for election if its peers say that they follow one.
   */
  private hurry(): void {
    if (!this.hurried && this.requests.size) this.clock += 2 * ELECTION_MS;
    this.hurried = true;
  }

  /** An error may leave the core ahead of its storage, so the object has to start again. */
  private guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      console.error("synod: a replica restarts:", error);
      this.state.abort(reason(error));
    }
  }

  /** All that arrives before the timer fires shares one turn, and so its rows and messages. */
  private schedule(ms: number): void {
    if (this.timer !== undefined && this.dueAt <= Date.now() + ms) return;
    clearTimeout(this.timer);
    this.dueAt = Date.now() + ms;
    this.timer = setTimeout(() => this.guard(() => this.turn()), ms);
  }

  private turn(): void {
    this.timer = undefined;
    if (!this.requests.size && Date.now() >= this.awakeUntil) {
      this.sleep();
      return;
    }
    this.log.replica.tick(this.now());
    this.forward();
    this.lead();
    let wakeAt = 0;
    this.log.flush((out) => {
      this.react(out);
      wakeAt = out.wakeAt;
    });
    this.answer();
    this.schedule(Math.max(1, Math.min(wakeAt - this.clock, RETRY_MS)));
  }

  private sleep(): void {
    clearTimeout(this.timer);
    this.timer = this.incoming = undefined;
    this.clockAt = 0;
    this.links.close();
    this.helped.clear();
    this.forget();
  }

  /** Drops what waits at a leader. The replicas that have the callers send it again. */
  private forget(): void {
    this.commands.clear();
    this.rounds.clear();
    this.askers = [];
  }

  private tell(to: number, frame: Frame, bytes: Uint8Array = new Uint8Array()): void {
    if (to === this.node) this.take(to, frame, bytes);
    else this.links.send(to, frame, bytes);
  }

  private forward(): void {
    if (!this.requests.size) return;
    this.busyUntil = Date.now() + BUSY_MS;
    this.awakeUntil = Date.now() + IDLE_MS;
    const [{ leader }, now] = [this.log.replica.status, Date.now()];
    for (const r of leader === undefined ? [] : this.requests.values()) {
      if (r.slot !== undefined || (r.sentTo === leader && now < r.sentAt! + RETRY_MS)) continue;
      [r.sentTo, r.sentAt] = [leader!, now];
      this.tell(leader!, r.frame, r.bytes);
    }
  }

  private take(from: number, frame: Frame, bytes: Uint8Array): void {
    if (frame.kind === "core") {
      this.log.replica.step(bytes, this.now());
    } else if (frame.kind === "snapshot") {
      this.takePiece(from, frame, bytes);
    } else if (frame.kind === "confirmed") {
      const request = this.requests.get(frame.id);
      if (request) request.slot ??= frame.slot;
    } else if (this.commands.size + this.askers.length < 3 * MAX_REQUESTS) {
      this.work();
      if (frame.kind === "ask") this.askers.push([from, frame.id]);
      else if (this.machine.recall(String(frame.id)) === undefined)
        this.commands.set(String(frame.id), {
          client: frame.id[0],
          seq: frame.id[1],
          data: bytes,
        });
    }
  }

  /** Gives the core what waits for the leader. */
  private lead(): void {
    const { replica } = this.log;
    if (replica.status.role === "follower") this.forget();
    for (const [id, command] of this.commands) {
      const { refused } = replica.propose(command);
      if (refused === "full" || refused === "electing") break;
      this.commands.delete(id);
    }
    if (!this.askers.length) return;
    const { round } = replica.read(this.now()) as { round?: number };
    if (round === undefined) return;
    this.store.fence();
    this.rounds.set(round, [...(this.rounds.get(round) ?? []), ...this.askers.splice(0)]);
  }

  private react(out: api.Output): void {
    for (const { to, bytes } of out.send) this.links.send(to, { kind: "core" }, bytes);
    for (const { round: last, confirmed } of out.reads) {
      for (const [round, askers] of this.rounds) {
        if (round > last) continue;
        this.rounds.delete(round);
        for (const [node, id] of confirmed ? askers : [])
          this.tell(node, { kind: "confirmed", id, slot: this.log.applied });
      }
    }
    for (const peer of out.behind) this.help(peer);
    this.links.flush();
  }

  private answer(): void {
    for (const [id, request] of this.requests) {
      const outcome = request.outcome();
      if (outcome === undefined && Date.now() < request.deadline) continue;
      this.requests.delete(id);
      request.end(outcome);
    }
  }

  private help(peer: api.Behind): void {
    const last = this.helped.get(peer.node) ?? { first: 0, snapshotAt: 0 };
    this.helped.set(peer.node, last);
    // A peer that makes no progress must not keep the group awake.
    if (peer.first > last.first) this.work();
    last.first = peer.first;
    if (this.log.supply(peer) || Date.now() < last.snapshotAt + SNAPSHOT_AGAIN_MS) return;
    last.snapshotAt = Date.now();
    const { slot = 0, bytes = new Uint8Array() } = this.store.snapshot() ?? {};
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const frame: Frame = { kind: "snapshot", slot, at, size: bytes.length };
      this.links.send(peer.node, frame, bytes.subarray(at, at + PIECE_BYTES));
    }
  }

  private takePiece(from: number, frame: Frame & { kind: "snapshot" }, piece: Uint8Array): void {
    const { slot, at, size } = frame;
    if (at === 0) this.incoming = { from, slot, at, bytes: new Uint8Array(size) };
    const whole = this.incoming;
    // After a gap, the snapshot has to be sent again.
    if (whole?.from !== from || whole.slot !== slot || whole.at !== at) return;
    whole.bytes.set(piece, at);
    whole.at += piece.length;
    if (whole.at < size) return;
    this.incoming = undefined;
    this.log.install(slot, whole.bytes, (out) => this.react(out));
  }
}
