// Runs calls on one instance of the user's class, each after the one before has ended, and turns them
// into effects. A replica drops its runner as soon as one of those effects cannot be chosen, and with
// it the fields of that instance.

import { randomId } from "../group/common/address";
import { EXACT, failure, messageOf, type Outcome } from "../group/common/outcome";
import { type Access, blockBindings, encodeValue } from "./confine";
import { createContext } from "./context";
import { Draft } from "./draft";
import {
  type Alarm,
  byteLength,
  changesData,
  type Effect,
  MAX_ANSWER_BYTES,
  MAX_RESULT_BYTES,
  MAX_STATE_BYTES,
} from "./format";
import type { Guards } from "./globals";
import { handleRequest, type PlainRequest } from "./http";
import { type Bindings, Invocation } from "./invocation";
import type { LateUses } from "./late";
import { type Class, isCallable, missingMethod } from "./methods";
import { Postponed, type Rise } from "./rise";
import type { SqlDatabase, Sqlite } from "./sql";
import type { Table } from "./table";

const FIRST_RETRY_MS = 2000;
const MAX_RETRY_MS = 3_600_000;
const MAX_ERROR_CHARACTERS = 500;
const MIGRATION_ADVICE =
  "; the constructor's own writes do not fit, so roll the deploy back, and delete data before you migrate";
/** The runtime throws these for mistakes. Any other error is most likely an answer to the caller. */
const UNEXPECTED = [TypeError, RangeError, ReferenceError, SyntaxError, URIError, DOMException];

/** The user's class, and the arguments of its constructor. */
export interface Program {
  Class: Class;
  methods: Set<string>;
  ctx: object;
  id: object;
  env: object;
  build: string;
  lateUses: LateUses;
  sqlite: Sqlite | undefined;
  rise: Rise;
  /** The error that has undone the latest call, if no call can succeed because of the constructor. */
  startFailure?: string | undefined;
}

function checkLimit(what: string, bytes: number, limit: number, advice = ""): void {
  if (bytes <= limit) return;
  throw new RangeError(
    `${what} would have ${bytes} bytes, but at most ${limit} are allowed; nothing was changed${advice}`,
  );
}

/** Some log viewers show only the message of an error object. */
function logError(what: string, error: unknown): void {
  console.error(`synod: ${what} has failed:`, Object(error).stack ?? error);
}

type Changes = Pick<Effect, "writes" | "pages">;

/** How a run has ended. An error may have come from the method, or have undone it. */
interface Ending {
  changes: Changes;
  outcome: Outcome;
  thrown?: { error: unknown; isUnexpected: boolean } | undefined;
}

export class Runner {
  readonly draft: Draft;
  /** The identity of the state after the last run. */
  head: number;
  private instance: object | undefined;
  /** The access of the latest instance. */
  private access: Access | undefined;
  private running: Invocation | undefined;
  /** Whether the running call consists of late uses of the storage. */
  private isLate = false;
  private bindings: Bindings;
  private database: SqlDatabase | undefined;
  /** The size of the state after the constructor, if the running call has run that. */
  private constructedBytes = 0;
  private isConstructing = false;

  /** `onLateUse` should call `runLate` at once, unless this runner is outdated or busy. */
  constructor(
    private program: Program,
    private table: Table,
    private guards: Guards,
    private onLateUse: (runner: Runner) => void,
  ) {
    this.draft = new Draft(table, (error) => {
      program.lateUses.report(error);
      this.instance = undefined; // its fields may hold what was not stored
      // The running call may have set off that code, and then must not seem to have succeeded.
      this.running?.fail(error);
    });
    this.bindings = blockBindings(program.env, Reflect.get(program.ctx, "exports"));
    this.head = table.head;
    this.database = program.sqlite?.createDatabase(this.draft.pages);
  }

  get hasInstance(): boolean {
    return this.instance !== undefined;
  }

  /**
   * The result of a call with an idempotency key must be stored, even if it writes nothing. This
   * rejects with Postponed if the call must wait for a deploy.
   */
  async call(method: string, args: unknown[], hasKey: boolean): Promise<Effect> {
    const { draft } = this;
    const { Class, methods } = this.program;
    if (!isCallable(methods, method))
      return this.finish(
        { writes: [] },
        failure(new TypeError(missingMethod(Class.name, method))),
      );
    const { alarm } = draft;
    const isDue = alarm && alarm.at <= Date.now();

    const { changes, outcome, thrown } = await this.run(hasKey, () => {
      // Each failover runs the constructor, which must not replace an alarm that is about to ring.
      if (isDue && draft.alarm) draft.alarm = alarm;
      if (method !== "fetch") return this.invoke(method, args);
      return handleRequest((request) => this.invoke(method, [request]), args[0] as PlainRequest);
    });
    if (thrown?.error instanceof Postponed) throw thrown.error;
    if (thrown?.isUnexpected) logError(`${Class.name}.${method}`, thrown.error);
    return this.finish(changes, outcome, alarm);
  }

  /** Runs the alarm, if it is due. */
  async ring(): Promise<Effect | undefined> {
    const { draft } = this;
    const { alarm } = draft;
    if (!alarm || alarm.at > Date.now()) return undefined;
    const { setFor: scheduledTime = alarm.at, retries: retryCount } = alarm;

    let fromConstructor: Alarm | null = null;
    const { changes, outcome, thrown } = await this.run(false, async () => {
      if (!draft.alarm) return; // the constructor has deleted it
      // An alarm that the constructor has set is the next one, unless the handler decides otherwise.
      if (draft.alarm !== alarm) fromConstructor = draft.alarm;
      draft.alarm = alarm;
      draft.ringing = alarm;
      await this.invoke("alarm", [{ scheduledTime, retryCount, isRetry: retryCount > 0 }]);
    });

    if (thrown) {
      const error = messageOf(outcome).slice(0, MAX_ERROR_CHARACTERS);
      const delayMs = Math.min(FIRST_RETRY_MS * 2 ** retryCount, MAX_RETRY_MS);
      const retry = { at: Date.now() + delayMs, retries: retryCount + 1, setFor: scheduledTime };
      // As in a plain object, there is no retry if the handler has set or deleted the alarm.
      const next = draft.alarm === alarm ? retry : draft.alarm;
      draft.alarm = next && { ...next, error };
      logError(`the alarm of ${this.program.Class.name}`, thrown.error);
    } else if (draft.alarm === alarm) {
      draft.alarm = fromConstructor;
    }
    return this.finish(changes, `${EXACT}null`, alarm);
  }

  /** Runs a call without a method, for late code to join. It has an effect only if that writes. */
  async runLate(): Promise<Effect | undefined> {
    const { alarm } = this.draft;
    this.isLate = true;
    const { changes, outcome, thrown } = await this.run(false, () => undefined);
    this.isLate = false;

    if (thrown) this.program.lateUses.report(thrown.error);
    const hasChanges = changesData(changes) || this.draft.alarm !== alarm;
    return hasChanges ? this.finish(changes, outcome, alarm) : undefined;
  }

  private adoptLateUse(access: Access): Invocation | undefined {
    if (access !== this.access || !this.instance || this.draft.refusesLateCalls) return undefined;
    if (!this.running) this.onLateUse(this);
    // Another call could roll the write back or be undone, and nobody would learn of that.
    return this.isLate && this.running?.canBeJoined ? this.running : undefined;
  }

  /** A method that throws keeps its writes. After a refusal or past a limit, nothing is kept. */
  private async run(hasKey: boolean, work: () => unknown): Promise<Ending> {
    const { draft } = this;
    const { stateBytes, alarm } = draft;
    const hadPages = draft.pages.texts.length > 0;
    const rollBack = draft.savepoint();
    const invocation = new Invocation(draft, this.bindings);
    this.running = invocation;
    try {
      const { outcome, thrown } = await invocation.run(() => this.attempt(invocation, work));
      this.database?.endCall();
      if (draft.stateBytes > stateBytes) this.checkStateSize();

      const changes = { writes: draft.netWrites(), pages: draft.pages.changes() };
      const isStored = hasKey || changesData(changes) || draft.alarm !== alarm;
      checkLimit(
        isStored
          ? "the result of a call that has a key or writes, if only in the constructor,"
          : "the result",
        byteLength(outcome),
        isStored ? MAX_RESULT_BYTES : MAX_ANSWER_BYTES,
      );

      const obstacle = changes.pages && !hadPages && this.program.rise.obstacle;
      if (obstacle) throw new Postponed(obstacle);
      this.program.startFailure = undefined;
      return { changes, outcome, thrown };
    } catch (error) {
      const isOversized = this.constructedBytes > Math.max(MAX_STATE_BYTES, stateBytes);
      if (this.isConstructing || isOversized)
        this.program.startFailure = messageOf(failure(error)).slice(0, MAX_ERROR_CHARACTERS);

      // The method may still be running, and must not send anything for a call that was undone.
      void this.guards.keepUntil(invocation.awaitRemainingWork());
      rollBack();
      this.database?.reset();
      draft.pages.undoCall();
      this.instance = undefined; // its fields may hold what was undone
      return {
        changes: { writes: [] },
        outcome: failure(error),
        thrown: { error, isUnexpected: true },
      };
    } finally {
      this.running = undefined;
      this.constructedBytes = 0;
      this.isConstructing = false;
      draft.endCall();
    }
  }

  private checkStateSize(): void {
    const advice = this.constructedBytes > MAX_STATE_BYTES ? MIGRATION_ADVICE : "";
    checkLimit("the state", this.draft.stateBytes, MAX_STATE_BYTES, advice);
  }

  /** Is the part of a run that belongs to the invocation. It rejects if the constructor throws. */
  private async attempt(invocation: Invocation, work: () => unknown) {
    this.guards.install();
    if (!this.instance) {
      this.isConstructing = true;
      this.instance = this.construct();
      await invocation.nextTurn(); // after the constructor's blockConcurrencyWhile
      if (invocation.hasEnded) throw new Error("the call has failed already");
      this.database?.sync(invocation);
      this.constructedBytes = this.draft.stateBytes;
      this.isConstructing = false;
    }
    try {
      return { outcome: EXACT + encodeValue(await work(), "result") };
    } catch (error) {
      const isUnexpected = UNEXPECTED.some((Class) => error instanceof Class);
      return { outcome: failure(error), thrown: { error, isUnexpected } };
    }
  }

  private construct(): object {
    const { Class, methods, ctx, id } = this.program;
    const { env, exports } = this.bindings;
    const { draft, database } = this;
    database?.reset();
    const access: Access = { draft, database, adoptLateUse: () => this.adoptLateUse(access) };
    this.access = access;
    return new Class(createContext(ctx, { id, exports }, access, methods.has("alarm")), env);
  }

  private invoke(method: string, args: unknown[]): unknown {
    const { Class, methods } = this.program;
    // A deploy may have removed the handler of an alarm that is set.
    if (!methods.has(method)) throw new TypeError(`${Class.name} has no method ${method}`);
    return Reflect.apply(Reflect.get(this.instance!, method), this.instance, args);
  }

  private finish(
    changes: Changes,
    outcome: Outcome,
    alarm: Alarm | null = this.draft.alarm,
  ): Effect {
    const effect: Effect = { base: this.head, head: randomId(), ...changes, outcome };
    if (this.draft.alarm !== alarm) effect.alarm = this.draft.alarm;
    if (this.table.build !== this.program.build) effect.build = this.program.build;
    this.head = effect.head;
    return effect;
  }
}
