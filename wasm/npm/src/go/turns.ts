// Limits the Go handlers that run in one isolate, because each takes about 6 MB of its 128 MB.
//
// When a client leaves or a handler panics, the runtime drops the request without running any more
// of its code. So nobody can be trusted to give a turn back, or to wake the next request. Instead,
// each request renews a ticket from its own timers, and a ticket lapses if that stops.

const MAX_RUNNING = 10;
const MAX_WAITING = 200;
const MAX_WAIT_MS = 15_000;
/** A handler loses its turn after this long without a call to a group in progress. */
const RUNNING_LAPSE_MS = 2000;
const RENEW_MS = 250;
const WAITING_LAPSE_MS = 300;
/** A request polls more often as it moves up the queue. */
const [POLL_MS_PER_PLACE, MAX_POLL_MS] = [2, 100];

interface Ticket {
  /** Lower numbers are served first. */
  readonly number: number;
  running: boolean;
  /** This is on the clock of Turns for a running handler, and in real time for a waiting one. */
  lapsesAt: number;
}

/** The error for a request that was refused before its handler started. */
export class Overloaded extends Error {}

/** Keeps a handler's turn for as long as a call to a group takes. */
export type KeepTurn = <T>(call: Promise<T>) => Promise<T>;

export class Turns {
  private tickets = new Set<Ticket>();
  private issued = 0;
  /** The time by which turns lapse, and the real time at which it last advanced. */
  private clock = 0;
  private clockAt = 0;

  /** Runs a handler when its turn has come. With `mayRefuse`, it throws Overloaded at a limit. */
  async run<T>(handler: (keepTurn: KeepTurn) => T, mayRefuse: boolean): Promise<T> {
    const ticket: Ticket = { number: this.issued++, running: false, lapsesAt: 0 };
    let finished = false;
    // The handler may go on to call a group after its response has begun.
    const renew = () => finished || this.renew(ticket);
    try {
      await this.awaitTurn(ticket, mayRefuse);
      return await handler((call) => renewDuring(call, renew));
    } finally {
      finished = true;
      this.tickets.delete(ticket);
    }
  }

  private async awaitTurn(ticket: Ticket, mayRefuse: boolean): Promise<void> {
    const deadline = Date.now() + MAX_WAIT_MS;
    for (;;) {
      this.renew(ticket);
      const ahead = [...this.tickets].filter((t) => t.running || t.number < ticket.number);
      const place = ahead.length - MAX_RUNNING;
      if (place < 0) break;
      if (mayRefuse && place >= MAX_WAITING)
        throw new Overloaded(`${MAX_WAITING} requests are already waiting for a Go handler`);
      if (mayRefuse && Date.now() >= deadline)
        throw new Overloaded(`no Go handler became free within ${MAX_WAIT_MS} ms`);
      const ms = Math.min(POLL_MS_PER_PLACE * (place + 1), MAX_POLL_MS);
      await new Promise((resume) => setTimeout(resume, ms));
    }
    ticket.running = true;
    this.renew(ticket);
  }

  /** Renews a ticket, even one that has lapsed, and drops the others that have. */
  private renew(ticket: Ticket): void {
    this.advanceClock();
    const now = ({ running }: Ticket) => (running ? this.clock : this.clockAt);
    ticket.lapsesAt = now(ticket) + (ticket.running ? RUNNING_LAPSE_MS : WAITING_LAPSE_MS);
    this.tickets.add(ticket);
    for (const other of this.tickets) if (now(other) > other.lapsesAt) this.tickets.delete(other);
  }

  private advanceClock(): void {
    const now = Date.now();
    const elapsedMs = Math.max(0, now - this.clockAt);
    this.clockAt = now;
    // While a request waits, a longer gap means that the isolate was too busy to run any timers.
    // No turn could be renewed then, and ending them all would start too many handlers.
    const isPolled = [...this.tickets].some(({ running }) => !running);
    this.clock += isPolled ? Math.min(elapsedMs, MAX_POLL_MS) : elapsedMs;
  }
}

/** A timer for the handler's whole life would keep the runtime from ending one that has panicked. */
async function renewDuring<T>(call: Promise<T>, renew: () => unknown): Promise<T> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const repeat = () => {
    renew();
    timer = setTimeout(repeat, RENEW_MS);
  };
  repeat();
  try {
    return await call;
  } finally {
    clearTimeout(timer);
    renew();
  }
}
