// A simulated Durable Object. Its storage and alarm are permanent, and its instances come and go.

import { copyValue, Database } from "./database";
import type { Message } from "./globals";
import { Hibernation } from "./hibernation";
import type { Platform } from "./platform";
import { Actor, EPOCH, type Host, type Task } from "./scheduler";

/** Cloudflare evicts an instance that has had no events, timers or connections for this long. */
const HIBERNATE_MS = 10_000;
/** A request that an instance has sent keeps it in memory for at most this long. */
const OUTGOING_MS = 15 * 60_000;
/** Cloudflare retries a failed alarm six times, with a delay that starts here and doubles. */
const ALARM_RETRY_MS = 2000;
const ALARM_RETRIES = 6;

/** The class of a Durable Object. */
export type Code = new (ctx: never, env: never) => object;

export interface Handlers {
  fetch(request: Message): Promise<Message>;
  alarm(info: { scheduledTime: number | undefined }): Promise<void>;
}

export class ObjectId {
  /** The name of the object's host. */
  readonly host: string;

  constructor(
    private run: number,
    readonly name: string,
    readonly jurisdiction: string | undefined,
  ) {
    this.host = jurisdiction ? `${jurisdiction}:${name}` : name;
  }

  /** IDs differ between runs, so that a client's memory of one run cannot affect the next. */
  toString(): string {
    return `${this.run}:${this.host}`;
  }
}

export class SimulatedObject implements Host {
  readonly name: string;
  skewMs = 0;
  /** The class that the next instance runs. */
  code: Code;
  /** The durable part of the storage. */
  database = new Database();
  /** The keys that a plain class has stored before it was wrapped. */
  readonly keys = new Map<string, unknown>();
  /** The durable alarm's time, in milliseconds since 1970. */
  alarm: number | undefined;
  instance: Instance | undefined;
  /** If set, every request fails with this error and does not reach the object. */
  failure: Error | undefined;
  locationHint: string | undefined;
  requests = 0;
  readonly hibernation = new Hibernation(this);
  #alarmTask: Task | undefined;

  constructor(
    private platform: Platform,
    readonly id: ObjectId,
  ) {
    this.name = id.host;
    this.code = platform.code;
  }

  /** Stops the instance. If that happens silently, its peers and callers just get no answers. */
  evict({ silently = false } = {}): void {
    this.instance?.stop(silently);
    this.hibernation.end(silently);
  }

  /** Sends later requests to a new instance. The old one runs on until it tries to write. */
  replace(): void {
    this.instance = undefined;
    this.hibernation.end(true);
  }

  wipe(): void {
    this.evict();
    this.database = new Database();
    this.setAlarm(undefined);
  }

  /** Returns the instance, and starts one if necessary. */
  running(): Instance {
    this.instance ??= new Instance(this.platform, this);
    return this.instance;
  }

  setAlarm(time: number | undefined): void {
    if (this.#alarmTask) this.#alarmTask.canceled = true;
    this.alarm = time;
    this.#alarmTask = undefined;
    if (time !== undefined) this.#ringAt(time - EPOCH - this.skewMs, 0);
  }

  #ringAt(time: number, retries: number): void {
    const { scheduler } = this.platform;
    const finish = (failed: boolean) => {
      if (this.#alarmTask !== task) return; // the handler has set or deleted the alarm
      if (!failed || retries === ALARM_RETRIES) this.setAlarm(undefined);
      else this.#ringAt(scheduler.now + ALARM_RETRY_MS * 2 ** retries, retries + 1);
    };
    const task = scheduler.at(time, () => this.running().ring(finish));
    this.#alarmTask = task;
  }
}

/** The writes of one event, and the output that waits until they are durable. */
interface Transaction {
  writes: (() => void)[];
  output: (() => void)[];
}

export class Instance extends Actor {
  /** The object that the class's constructor returned. */
  app: object | undefined;
  #code: Code;
  #env: object;
  /** The storage as this instance sees it, including the writes that are not durable yet. */
  #database: Database;
  #pending: Transaction[] = [];
  #open: Transaction | undefined;
  #committedAt = 0;
  #activeAt = 0;
  #finishAlarm: ((failed: boolean) => void) | undefined;

  constructor(
    private platform: Platform,
    private object: SimulatedObject,
  ) {
    super(object);
    this.#code = object.code;
    this.#env = platform.envOf(object.code);
    this.#database = object.database.clone();
    platform.stats.starts++;
    platform.scheduler.after(HIBERNATE_MS, () => this.#hibernate());
  }

  /** Calls a handler in a new event, and passes on its result through the output gate. */
  handle<T>(call: (app: Handlers) => Promise<T>, reply: (result: T | Error) => void): void {
    const request = { sever: () => end(new Error("the Durable Object was reset")) };
    const end = (result: T | Error) => {
      if (this.connections.delete(request)) reply(result);
    };
    const gate = (result: T | Error) => this.output(() => end(result));
    const start = async () => {
      this.app ??= new this.#code(this.#context() as never, this.#env as never);
      return call(this.app as Handlers);
    };
    this.connections.add(request);
    this.platform.scheduler.after(0, () => void start().then(gate, gate), this);
  }

  ring(finish: (failed: boolean) => void): void {
    const scheduledTime = this.object.alarm;
    this.#finishAlarm = finish;
    this.handle(
      (app) => app.alarm({ scheduledTime }),
      (result) => finish(result instanceof Error),
    );
  }

  /** Implements the output gate: nothing leaves until all earlier writes are durable. */
  override output(send: () => void): void {
    if (this.stopped) return;
    const last = this.#pending.at(-1);
    if (last) last.output.push(send);
    else send();
  }

  override whenDurable(record: () => void): void {
    const last = this.#pending.at(-1);
    if (last) last.writes.push(record);
    else record();
  }

  override endEvent(): void {
    this.#open = undefined;
    this.#activeAt = this.platform.scheduler.now;
  }

  stop(silently = false): void {
    if (this.stopped) return;
    this.stopped = true;
    if (this.object.instance === this) {
      this.object.instance = undefined;
      // A transaction may have become durable although the instance never learned of it.
      const sent = this.#pending.filter((transaction) => transaction !== this.#open);
      while (sent.length && this.platform.random.chance(0.3))
        for (const write of sent.shift()!.writes) write();
      this.platform.stats.lostCommits += sent.length;
    }
    this.#finishAlarm?.(true);
    if (!silently) for (const connection of this.connections) connection.sever();
  }

  /** Whether something keeps this instance from hibernating. Cloudflare bills that time. */
  get busy(): boolean {
    const { now } = this.platform.scheduler;
    const awaitsAnswer = [...this.outgoing].some(({ sentAt }) => now - sentAt < OUTGOING_MS);
    return awaitsAnswer || this.timers.size + this.connections.size + this.#pending.length > 0;
  }

  #hibernate(): void {
    if (this.stopped) return;
    const { scheduler } = this.platform;
    const due = (this.busy ? scheduler.now : this.#activeAt) + HIBERNATE_MS;
    if (due <= scheduler.now) this.stop();
    else scheduler.at(due, () => this.#hibernate());
  }

  #context(): object {
    const { object } = this;
    return {
      id: object.id,
      abort: (reason: string) => {
        this.platform.aborts.push(reason);
        this.stop();
        object.hibernation.end(false);
      },
      ...object.hibernation.methods(),
      storage: {
        sql: { exec: (query: string, ...values: unknown[]) => this.#exec(query, values) },
        kv: {
          list: () => object.keys.entries(),
          put: (key: string, value: unknown) => this.#write(() => object.keys.set(key, value)),
          delete: (key: string) => this.#write(() => object.keys.delete(key)),
        },
        // Only a move out uses these, and its writes cannot fail here.
        sync: async () => undefined,
        transactionSync: (work: () => void) => work(),
        getAlarm: async () => object.alarm ?? null,
        setAlarm: async (time: number) => this.#write(() => object.setAlarm(time)),
        deleteAlarm: async () => this.#write(() => object.setAlarm(undefined)),
        deleteAll: async () => {
          this.#database = new Database();
          this.#write(() => {
            object.database = new Database();
            object.keys.clear();
          });
        },
      },
    };
  }

  #exec(query: string, values: unknown[]): object {
    const before = this.#database.changes;
    const rows = this.#database.exec(query, ...values);
    const rowsWritten = this.#database.changes - before;
    if (rowsWritten) {
      const copies = values.map(copyValue);
      this.#write(() => this.object.database.exec(query, ...copies));
      this.platform.stats.rows += rowsWritten;
    }
    return { rowsWritten, toArray: () => rows, [Symbol.iterator]: () => rows.values() };
  }

  #write(write: () => void): void {
    if (!this.#open) {
      const { scheduler, commitMs } = this.platform;
      this.#open = { writes: [], output: [] };
      this.#pending.push(this.#open);
      this.#committedAt = Math.max(this.#committedAt, scheduler.now + commitMs(this.host.name));
      scheduler.at(this.#committedAt, () => this.#commit());
    }
    this.#open.writes.push(write);
  }

  #commit(): void {
    // Only now does an instance find out that it has been replaced.
    if (this.object.instance !== this) return this.stop();
    const { writes, output } = this.#pending.shift()!;
    for (const step of [...writes, ...output]) step();
  }
}
