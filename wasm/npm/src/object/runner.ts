// Runs calls on one instance of the user's class, each on top of the one before, and turns them
// into effects. A leader drops its runner as soon as one of those effects is not chosen, and with it
// the fields of that instance.

import { randomId } from "../replicated/address";
import { EXACT, failure, messageOf, type Outcome } from "../replicated/outcome";
import { type Bindings, blockBindings, confine, encodeValue, refuse } from "./confine";
import { ALARM_PROMISES, createContext } from "./context";
import { Draft } from "./draft";
import {
  type Alarm,
  byteLength,
  type Effect,
  MAX_STATE_BYTES,
  MAX_WRITE_BYTES,
  type Write,
} from "./format";
import { type Class, isCallable, missingMethod, USE_SYNC } from "./methods";
import type { Table } from "./table";

/** An answer outside the log must fit in one WebSocket message. */
const MAX_ANSWER_BYTES = 16 << 20;
const FIRST_RETRY_MS = 2000;
const MAX_RETRY_MS = 3_600_000;
const MAX_ERROR_CHARACTERS = 500;

/** The user's class, and the arguments of its constructor. */
export interface Program {
  Class: Class;
  methods: Set<string>;
  ctx: object;
  id: object;
  env: object;
  build: string;
  /** Tells the operator that the class has used its storage or a binding outside a call. */
  reportLateUse(error: TypeError): void;
}

function checkLimit(what: string, bytes: number, limit: number): void {
  if (bytes <= limit) return;
  throw new RangeError(
    `${what} would have ${bytes} bytes, but at most ${limit} are allowed; nothing was changed`,
  );
}

export class Runner {
  readonly draft: Draft;
  /** The identity of the state after the last run. */
  head: number;
  /** The first error of code that ran outside a call. After it, no instance can be trusted. */
  lateUse: TypeError | undefined;
  /** The error for which the last run was undone, if it was. */
  refusal: unknown;
  private instance: object | undefined;
  private bindings: Bindings;

  constructor(
    private program: Program,
    private table: Table,
  ) {
    this.draft = new Draft(table, (error) => {
      if (this.lateUse) return;
      this.lateUse = error;
      program.reportLateUse(error);
    });
    this.bindings = blockBindings(program.env, this.draft);
    this.head = table.head;
  }

  /** Continues after an effect that another runner has made. */
  adopt(effect: Effect): void {
    this.draft.adopt(effect);
    this.head = effect.head;
  }

  /**
   * The result of a call with an idempotency key must be stored, even if it writes nothing. With a
   * `fault`, the call fails with that error instead of running.
   */
  call(method: string, args: unknown[], hasKey: boolean, fault?: unknown): Effect {
    const { Class, methods } = this.program;
    if (!isCallable(methods, method))
      return this.finish([], failure(new TypeError(missingMethod(Class.name, method))));
    const { alarm } = this.draft;
    const { writes, outcome } = this.run(() => this.invoke(method, args), hasKey, fault);
    return this.finish(writes, outcome, alarm);
  }

  /** Runs the alarm, if it is due. With a `fault`, it fails with that error instead. */
  ring(fault?: unknown): Effect | undefined {
    const { draft } = this;
    const { alarm } = draft;
    if (!alarm || alarm.at > Date.now()) return undefined;
    const { setFor: scheduledTime = alarm.at, retries: retryCount } = alarm;
    const { writes, outcome, thrown } = this.run(
      () => {
        // As in a plain object, a constructor that sets the alarm cancels this run.
        if (draft.alarm !== alarm) return;
        this.invoke("alarm", [{ scheduledTime, retryCount, isRetry: retryCount > 0 }]);
      },
      false,
      fault,
    );

    if (thrown) {
      const error = messageOf(outcome).slice(0, MAX_ERROR_CHARACTERS);
      const delayMs = Math.min(FIRST_RETRY_MS * 2 ** retryCount, MAX_RETRY_MS);
      const retry = { at: Date.now() + delayMs, retries: retryCount + 1, setFor: scheduledTime };
      // As in a plain object, there is no retry if the handler has set or deleted the alarm.
      const next = draft.alarm === alarm ? retry : draft.alarm;
      draft.alarm = next && { ...next, error };
      console.error(`synod: the alarm of ${this.program.Class.name} has failed:`, thrown.error);
    } else if (draft.alarm === alarm) {
      draft.alarm = null;
    }
    return this.finish(writes, `${EXACT}null`, alarm);
  }

  /** A method that throws keeps its writes. After a refusal or past a limit, nothing is kept. */
  private run(work: () => unknown, hasKey: boolean, fault: unknown) {
    const { draft } = this;
    const { bytes, alarm } = draft;
    const rollBack = draft.savepoint();
    let thrown: { error: unknown } | undefined;
    this.refusal = undefined;
    try {
      if (fault) throw fault;
      const outcome = confine(draft, this.bindings, (): Outcome => {
        this.instance ??= this.construct();
        try {
          return EXACT + encodeValue(work(), "result");
        } catch (error) {
          thrown = { error };
          return failure(error);
        }
      });
      const writes = draft.netWrites();
      const written = writes.reduce((n, [key, text]) => n + byteLength(key + (text ?? "")), 0);
      const isStored = hasKey || writes.length > 0 || draft.alarm !== alarm;
      checkLimit("the call's writes", written, MAX_WRITE_BYTES);
      checkLimit(
        "the result",
        byteLength(outcome),
        isStored ? MAX_WRITE_BYTES : MAX_ANSWER_BYTES,
      );
      if (draft.bytes > bytes) checkLimit("the state", draft.bytes, MAX_STATE_BYTES);
      return { writes, outcome, thrown };
    } catch (error) {
      rollBack();
      this.refusal = error;
      this.instance = undefined; // its fields may hold what was undone
      return { writes: [], outcome: failure(error), thrown: { error } };
    } finally {
      draft.endCall();
    }
  }

  private construct(): object {
    const { Class, methods, ctx, id } = this.program;
    const { env, exports } = this.bindings;
    return new Class(createContext(ctx, { id, exports }, this.draft, methods.has("alarm")), env);
  }

  private invoke(method: string, args: unknown[]): unknown {
    const { Class, methods } = this.program;
    // A deploy may have removed the handler of an alarm that is set.
    if (!methods.has(method)) throw new TypeError(`${Class.name} has no method ${method}`);
    const result = Reflect.apply(Reflect.get(this.instance!, method), this.instance, args);
    if (!(result instanceof Promise)) return result;
    result.catch(() => undefined); // the refusal is more useful than an unhandled rejection
    const remedy = ALARM_PROMISES.has(result)
      ? "call setAlarm or deleteAlarm without returning its result"
      : USE_SYNC;
    return refuse(`the promise that ${method} returns`, remedy);
  }

  private finish(
    writes: Write[],
    outcome: Outcome,
    alarm: Alarm | null = this.draft.alarm,
  ): Effect {
    const effect: Effect = { base: this.head, head: randomId(), writes, outcome };
    if (this.draft.alarm !== alarm) effect.alarm = this.draft.alarm;
    if (this.table.build !== this.program.build) effect.build = this.program.build;
    this.head = effect.head;
    return effect;
  }
}
