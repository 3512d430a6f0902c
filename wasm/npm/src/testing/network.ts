// The network between hosts, and the WebSockets that run over it.

import type { Actor, Scheduler } from "./scheduler";

/** How often a connection retransmits across a cut link. */
const RETRANSMIT_MS = 200;
/** Cloudflare's limit for a received message. */
const MAX_MESSAGE_BYTES = 32 << 20;

export class Stats {
  requests = 0;
  messages = 0;
  bytes = 0;
  /** The most bytes that were waiting to be sent on one WebSocket. */
  maxQueuedBytes = 0;
  rows = 0;
  starts = 0;
  lostCommits = 0;
}

export class Network {
  latencyMs = (_from: string, _to: string) => 1;
  /** The bandwidth of each WebSocket in each direction. */
  bytesPerMs = 125_000;
  /** Whether a request across a cut link fails. Otherwise it is never answered. */
  refuses = false;
  #cuts = new Set<string>();
  #isolated = new Set<string>();
  /** For each host whose links are slowing down, a function that returns their extra delay. */
  #slowed = new Map<string, () => number>();

  constructor(
    readonly scheduler: Scheduler,
    readonly stats: Stats,
  ) {}

  /** Cuts the link between two hosts in one direction. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from}\n${to}`);
  }

  repair(from: string, to: string): void {
    this.#cuts.delete(`${from}\n${to}`);
  }

  isolate(host: string): void {
    this.#isolated.add(host);
  }

  /** Adds a delay to a host's links, which grows steadily to `topMs` within `withinMs`. */
  slowDown(host: string, topMs: number, withinMs: number): void {
    const { scheduler } = this;
    const start = scheduler.now;
    this.#slowed.set(host, () => topMs * Math.min(1, (scheduler.now - start) / withinMs));
  }

  heal(): void {
    this.#cuts.clear();
    this.#isolated.clear();
    this.#slowed.clear();
  }

  /** Returns the latency of a link, with the extra delay of its slower end. */
  delayMs(from: string, to: string): number {
    const extraMs = (host: string) => this.#slowed.get(host)?.() ?? 0;
    return this.latencyMs(from, to) + (from === to ? 0 : Math.max(extraMs(from), extraMs(to)));
  }

  /** Calls `arrive` after the link's latency, or `lose` if the link is cut at that time. */
  carry(from: string, to: string, arrive: () => void, lose: () => void): void {
    this.scheduler.after(this.delayMs(from, to), () => {
      if (this.connects(from, to)) arrive();
      else lose();
    });
  }

  connects(from: string, to: string): boolean {
    if (from === to) return true;
    return !(
      this.#isolated.has(from) ||
      this.#isolated.has(to) ||
      this.#cuts.has(`${from}\n${to}`)
    );
  }
}

export type SocketEvent = { type: "message"; data: ArrayBuffer | string } | { type: "close" };

/** The runtime's part in a hibernatable WebSocket. */
export interface Keeper {
  output(send: () => void): void;
  receive(socket: Socket, event: SocketEvent): void;
}

/** One end of a WebSocket. Like TCP, it delivers in order, and stalls while its link is cut. */
export class Socket {
  #peer: Socket = this;
  #owner: Actor | undefined;
  #closed = false;
  /** The object that keeps this end open while it hibernates. */
  #keeper: Keeper | undefined;
  #listeners: [type: string, listener: (event: SocketEvent) => void][] = [];
  /** The events on their way to the peer, each with its earliest time of arrival. */
  #inFlight: { event: SocketEvent; at: number }[] = [];
  /** The events that arrived before this end was accepted. */
  #early: SocketEvent[] = [];
  /** The time at which the last byte that was sent so far leaves this end. */
  #sentAt = 0;

  private constructor(
    private network: Network,
    public host: string,
  ) {}

  static pair(network: Network): [Socket, Socket] {
    const { name } = network.scheduler.actor.host;
    const [a, b] = [new Socket(network, name), new Socket(network, name)];
    [a.#peer, b.#peer] = [b, a];
    return [a, b];
  }

  accept(): void {
    this.#owner = this.network.scheduler.actor;
    this.#owner.connections.add(this);
    for (const event of this.#early.splice(0)) this.#receive(event);
  }

  acceptHibernatable(keeper: Keeper): void {
    this.#keeper = keeper;
  }

  addEventListener(type: string, listener: (event: SocketEvent) => void): void {
    this.#listeners.push([type, listener]);
  }

  send(message: Uint8Array | string): void {
    const sender = this.#owner ?? this.#keeper;
    if (this.#closed || !sender) throw new TypeError("the WebSocket is not open");
    if (message.length > MAX_MESSAGE_BYTES) return this.sever();
    this.network.stats.messages++;
    this.network.stats.bytes += message.length;
    const data = typeof message === "string" ? message : new Uint8Array(message).buffer;
    sender.output(() => this.#transmit({ type: "message", data }, message.length));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#owner?.connections.delete(this);
    (this.#owner ?? this.#keeper)?.output(() => this.#transmit({ type: "close" }, 0));
  }

  get isOpen(): boolean {
    return !this.#closed;
  }

  /** Breaks the connection at this end. Messages that have already left may still arrive. */
  sever(): void {
    this.#closed = true;
    this.#receive({ type: "close" });
    this.#transmit({ type: "close" }, 0);
  }

  #transmit(event: SocketEvent, size: number): void {
    const { scheduler, stats, bytesPerMs } = this.network;
    const queued = Math.max(0, this.#sentAt - scheduler.now) * bytesPerMs + size;
    stats.maxQueuedBytes = Math.max(stats.maxQueuedBytes, queued);
    this.#sentAt = scheduler.now + queued / bytesPerMs;
    const at = this.#sentAt + this.network.delayMs(this.host, this.#peer.host);
    if (this.#inFlight.push({ event, at }) === 1) scheduler.at(at, () => this.#deliver());
  }

  #deliver(): void {
    const { scheduler } = this.network;
    if (this.#peer.#closed || this.#peer.#owner?.stopped) {
      this.#inFlight = [];
    } else if (!this.network.connects(this.host, this.#peer.host)) {
      scheduler.after(RETRANSMIT_MS, () => this.#deliver());
    } else {
      this.#peer.#receive(this.#inFlight.shift()!.event);
      if (this.#inFlight[0]) scheduler.at(this.#inFlight[0].at, () => this.#deliver());
    }
  }

  #receive(event: SocketEvent): void {
    const dispatch = () => {
      for (const [type, listener] of this.#listeners) if (type === event.type) listener(event);
      if (event.type === "close") this.#owner!.connections.delete(this);
    };
    if (this.#keeper) this.#keeper.receive(this, event);
    else if (this.#owner) this.network.scheduler.after(0, dispatch, this.#owner);
    else this.#early.push(event);
  }
}
