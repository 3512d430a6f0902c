// Runs events one at a time, in virtual time. As in a Worker, the clock stands still during an
// event, which includes all the promise callbacks that the event triggers.

/** The date at which every run starts, in milliseconds since 1970. */
export const EPOCH = Date.UTC(2030, 0, 1);
/** A run with this many events in a row at the same time is in an endless loop. */
const MAX_SIMULTANEOUS = 1_000_000;
/** The real time after which an event no longer waits for real work, which may never end. */
const MAX_HOLD_MS = 5000;

const real = { setTimeout, clearTimeout };

/** A place on the network, with its own clock. */
export interface Host {
  readonly name: string;
  skewMs: number;
}

/** Code that runs on a host: a calling Worker, or one instance of a Durable Object. */
export class Actor {
  /** A stopped actor gets no more events. */
  stopped = false;
  /** The actor computes until this time, so its events wait. */
  busyUntil = 0;
  readonly timers = new Set<Task>();
  /** The open WebSockets, and the requests that this actor has not answered yet. */
  readonly connections = new Set<{ sever(): void }>();
  /** The requests that this actor has sent, and that are neither answered nor canceled. */
  readonly outgoing = new Set<{ sentAt: number }>();

  constructor(readonly host: Host) {}

  /** Calls `send` as soon as output may leave this actor. */
  output(send: () => void): void {
    send();
  }

  /** Calls `record` if and when this actor's writes so far are durable, even if it then crashes. */
  whenDurable(record: () => void): void {
    record();
  }

  /** Is called after each event of this actor. */
  endEvent(): void {}
}

export class Task {
  canceled = false;

  constructor(
    readonly at: number,
    readonly run: () => void,
    readonly actor: Actor | undefined,
  ) {}
}

export class Scheduler {
  /** The milliseconds since the start of the run. */
  now = 0;
  /** The actor whose code is running. */
  actor: Actor;
  /** The pending tasks. The next one is at the end. */
  #queue: Task[] = [];
  #onTask = () => {};
  #held: Promise<unknown>[] = [];

  constructor(private main: Actor) {
    this.actor = main;
  }

  /** Returns the time on the running actor's clock. */
  date(): number {
    return Math.floor(EPOCH + this.now + this.actor.host.skewMs);
  }

  /** Schedules an event of an actor, or else of the platform. Ties run in order. */
  at(time: number, run: () => void, actor?: Actor): Task {
    const task = new Task(Math.max(time, this.now), run, actor);
    this.#queue.splice(this.#queue.findLastIndex((other) => other.at > task.at) + 1, 0, task);
    this.#onTask();
    return task;
  }

  after(ms: number, run: () => void, actor?: Actor): Task {
    return this.at(this.now + ms, run, actor);
  }

  /** Makes real work, such as hashing, a part of the running event, so that a seed repeats. */
  hold(work: Promise<unknown>): Promise<unknown> {
    this.#held.push(work.catch(() => undefined));
    return work;
  }

  async #finishHeldWork(): Promise<void> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    await new Promise((resume) => {
      timer = real.setTimeout(resume, MAX_HOLD_MS);
      void Promise.all(this.#held.splice(0)).then(resume);
    });
    real.clearTimeout(timer);
    await promiseCallbacks();
  }

  /** Calls `body` as the main actor, and runs events until it has finished. */
  async run<T>(body: () => Promise<T>): Promise<T> {
    let finished = false;
    const finish = () => {
      finished = true;
      this.#onTask();
    };
    const result = body();
    result.then(finish, finish);
    await promiseCallbacks();
    for (let simultaneous = 0; !finished; ) {
      const task = this.#queue.pop();
      if (!task) {
        // The body is waiting for something outside the model, such as a CompressionStream.
        await new Promise<void>((resume) => {
          this.#onTask = resume;
        });
        await promiseCallbacks();
      } else if (task.actor && task.at < task.actor.busyUntil) {
        this.at(task.actor.busyUntil, () => task.canceled || task.run(), task.actor);
      } else if (!task.canceled && !task.actor?.stopped) {
        simultaneous = task.at === this.now ? simultaneous + 1 : 0;
        if (simultaneous > MAX_SIMULTANEOUS) throw new Error("the run is in an endless loop");
        this.now = task.at;
        this.actor = task.actor ?? this.main;
        task.run();
        if (task.actor) await promiseCallbacks();
        while (this.#held.length) await this.#finishHeldWork();
        this.actor.endEvent();
        this.actor = this.main;
      }
    }
    return result;
  }
}

/**
 * Waits until no promise callback is pending. Unlike setImmediate, nextTick does not let real
 * timers or I/O run in between, which would see the virtual clock.
 */
function promiseCallbacks(): Promise<void> {
  return new Promise((resume) => process.nextTick(resume));
}
