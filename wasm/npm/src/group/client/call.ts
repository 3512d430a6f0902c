// Sends one call to the replicas until one of them answers. It asks another replica as soon as one
// fails or is slow, and backs off separately for each.

import { reason } from "../../error";
import { ATTEMPT_MS } from "../common/address";
import { GroupError, Retry, UnavailableError } from "../common/errors";
import type { Route } from "./route";

/** How long a replica may take before the next one is asked too. */
export const HEDGE_MS = 500;
const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;
/** After two replicas have refused for good, the third gets this long. */
const LAST_CHANCE_MS = 1500;

export interface Plan {
  group: string;
  route: Route;
  /** The replicas that may answer, in the order in which to ask them. */
  nodes: number[];
  timeoutMs: number;
  /** How much longer a slow attempt may take before it is repeated. */
  attemptMs?: number;
}

/** Asks one replica. The signal is aborted when the call has ended. */
export type Attempt<T> = (node: number, signal: AbortSignal) => Promise<T>;

function isOverloaded(error: unknown): boolean {
  return Object(error instanceof Retry ? error.advice : error).overloaded === true;
}

function isPostponed(error: unknown): boolean {
  return error instanceof Retry && error.advice.postponed === true;
}

class Call<T> {
  private unasked: number[];
  /** The errors of the replicas that must not be asked again. */
  private refusals: unknown[] = [];
  private cause: unknown = "the request timed out";
  private timers: ReturnType<typeof setTimeout>[] = [];
  private deadline: ReturnType<typeof setTimeout> | undefined;
  private requests = new AbortController();

  constructor(
    private plan: Plan,
    private attempt: Attempt<T>,
    private resolve: (answer: T) => void,
    private reject: (error: Error) => void,
  ) {
    this.unasked = [...plan.nodes];
  }

  start(): void {
    this.askNext();
  }

  /**
   * All limits are timers, so that a change of the caller's clock cannot affect them. This one starts
   * with the first hedge, because a timer is costly and most calls have ended by then.
   */
  private startDeadline(elapsedMs: number): void {
    this.deadline ??= this.after(this.plan.timeoutMs - elapsedMs, () => this.fail());
  }

  private askNext(advised?: number): void {
    const node = this.unasked.find((n) => n === advised) ?? this.unasked[0];
    if (node === undefined) return;
    this.unasked = this.unasked.filter((n) => n !== node);
    void this.ask(node, MIN_BACKOFF_MS);
  }

  private async ask(node: number, backoffMs: number): Promise<void> {
    const { route, timeoutMs, attemptMs = ATTEMPT_MS } = this.plan;
    const hedgeMs = Math.min(HEDGE_MS, timeoutMs / 4);
    let hasFailed = false;
    const silence = new Promise<never>((_, reject) => {
      this.after(hedgeMs, () => {
        this.startDeadline(hedgeMs);
        if (hasFailed) return;
        route.avoid(node);
        this.askNext();
        this.after(attemptMs, () => reject(new Error("the request timed out")));
      });
    });
    try {
      const answer = await Promise.race([this.attempt(node, this.requests.signal), silence]);
      route.stopAvoiding(node);
      this.end();
      this.resolve(answer);
    } catch (error) {
      hasFailed = true;
      if (!this.requests.signal.aborted) this.handle(node, error, backoffMs);
    }
  }

  private handle(node: number, error: unknown, backoffMs: number): void {
    const advice = error instanceof Retry ? error.advice : {};
    // A replica's own explanation says more than a failure of the network.
    const isExplained = this.cause instanceof Retry;
    if (!isPostponed(this.cause) && (error instanceof Retry || !isExplained)) this.cause = error;
    // The first complaint about the caller's clock says nothing against this replica.
    if (advice.time === undefined || backoffMs > MIN_BACKOFF_MS) {
      this.plan.route.avoid(node);
      this.askNext(advice.node);
    }
    if (error instanceof GroupError || isOverloaded(error)) {
      this.refusals.push(error);
      if (this.refusals.length === this.plan.nodes.length) this.fail();
      else if (this.refusals.length === 2) this.after(LAST_CHANCE_MS, () => this.fail());
      return;
    }
    const next = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
    this.after((backoffMs * (1 + Math.random())) / 2, () => void this.ask(node, next));
  }

  private fail(): void {
    this.end();
    const { group, nodes, timeoutMs } = this.plan;
    // The replica for which the call was put off may also have refused it, with less to say.
    const refusals = isPostponed(this.cause) ? [] : this.refusals;
    const permanent = refusals.find((error) => error instanceof GroupError);
    if (permanent) return this.reject(permanent);
    const [cause = this.cause] = refusals;
    const overloaded = isOverloaded(cause);
    const subject = nodes.length === 1 ? `replica ${nodes[0]} of group` : "group";
    const what = overloaded
      ? "is overloaded"
      : `did not complete the call within ${timeoutMs} ms`;
    const error = new UnavailableError(`${subject} ${group} ${what}: ${reason(cause)}`, {
      cause,
    });
    this.reject(Object.assign(error, { overloaded }));
  }

  private after(ms: number, work: () => void): ReturnType<typeof setTimeout> {
    const timer = setTimeout(work, ms);
    this.timers.push(timer);
    return timer;
  }

  private end(): void {
    // A request without an answer would keep a calling Durable Object in memory. Canceling it
    // loses nothing, because the call either has its answer or promises no outcome. The request
    // may still arrive, so a proposal stays in doubt, and its ID keeps it from running twice.
    // Without a reason, the runtime would make an exception, which takes a tenth of a call's time.
    this.requests.abort(
      "synod: a request was canceled because its call has ended, which is harmless",
    );
    for (const timer of this.timers) clearTimeout(timer);
  }
}

export function call<T>(plan: Plan, attempt: Attempt<T>): Promise<T> {
  return new Promise((resolve, reject) => new Call(plan, attempt, resolve, reject).start());
}
