// Replicates an ordinary Durable Object class, as one built-in machine on the driver of groups.
//
// Only the leader runs the user's methods. It logs the effect of each call: its writes, its outcome
// and the identity of the state on which it ran. Every replica applies an effect only to that
// state, and otherwise skips it, so that the call runs again. A call that writes nothing is logged
// too. That confirms what it has read, and spends its ID, so that a delayed copy cannot run later.

import type * as api from "@synodlab/synod";
import { check, checkOptions, FUNCTION } from "../argument";
import { Retry } from "../group/common/errors";
import type { Outcome } from "../group/common/outcome";
import { BY_NAME, idOfGroup, PLAIN_URL, type PlainOp } from "../group/common/plain";
import { EFFECTS, type Effects, type Outlet } from "../group/machine/effects";
import { NEVER } from "../group/replica/alarm";
import type { Home, Member } from "../group/replica/member";
import { ReplicaObject } from "../group/replica/object";
import { shareBudget } from "../pool";
import { findBuild } from "./builds";
import { Executor } from "./executor";
import { type Effect, KEYS_FORMAT, type Saved, SQL_FORMAT } from "./format";
import { LateUses } from "./late";
import { type HibernatingState, hangUp, Listeners } from "./listeners";
import { type Class, methodsOf, refuseOverrides } from "./methods";
import { Pipeline } from "./pipeline";
import { PlainPast } from "./plain";
import { Rise } from "./rise";
import type { Program } from "./runner";
import { SQLITE, type Sqlite } from "./sql";
import { Succession } from "./succession";
import type { Returned } from "./survey";
import { Table } from "./table";

class Machine implements Effects {
  readonly table = new Table();
  readonly succession = new Succession();
  readonly plain: PlainPast;
  private listeners: Listeners;
  private pipeline: Pipeline | undefined;

  constructor(
    private user: Pick<Program, "Class" | "methods" | "sqlite">,
    private ctx: HibernatingState,
    private env: object,
  ) {
    this.plain = new PlainPast(ctx, env, user.sqlite);
    this.listeners = new Listeners(ctx);
  }

  get alarmAt(): number {
    return this.table.alarm?.at ?? NEVER;
  }

  get deletions(): number {
    return this.table.deletions;
  }

  checkSetup(): void {
    findBuild(this.env);
  }

  checkRise(version: number): void {
    const obstacle = version >= SQL_FORMAT && this.pipeline?.program.rise.obstacle;
    if (obstacle) throw new Retry(obstacle, { postponed: true });
  }

  commit(command: unknown): Outcome | undefined {
    return this.table.commit(command as Effect);
  }

  start(member: Member, home: Home, outlet: Outlet): Executor {
    this.pipeline ??= new Pipeline(this.programAt(home, member), this.table);
    return new Executor(this.pipeline, this.table, this.listeners, member, outlet);
  }

  private programAt(home: Home, member: Member): Program {
    const build = findBuild(this.env);
    return {
      ...this.user,
      ctx: this.ctx,
      id: idOfGroup(home.address.namespace, home.address.name),
      env: this.env,
      build,
      lateUses: new LateUses(this.user.Class.name, build, home),
      rise: new Rise(home, member),
    };
  }

  restore(saved: Saved): void {
    this.table.restore(saved);
    // Two backups may have the same head, so the pipeline could not tell that its state is gone.
    this.pipeline?.clear();
  }

  dismissListeners(): void {
    this.listeners.dismiss();
  }
}

export const replicate = ((Class: Class, options: { sqlite?: Sqlite } = {}) => {
  check("the class", Class, FUNCTION);
  checkOptions(options, { sqlite: SQLITE });
  if (Class.prototype instanceof ReplicaObject)
    throw new TypeError("replicate() takes a plain class, not one that is already replicated");
  const methods = methodsOf(Class);
  const { sqlite } = options;
  if (sqlite) shareBudget(sqlite);

  class Wrapper extends ReplicaObject {
    static version = SQL_FORMAT;
    /** Only a call's effect shows whether it needs a later format. */
    static versionOf = () => KEYS_FORMAT;
    [EFFECTS]: Machine;

    constructor(ctx: HibernatingState, env: object) {
      super(ctx, env);
      const Plain = refuseOverrides(Class, new.target.prototype, Wrapper.prototype);
      this[EFFECTS] = new Machine({ Class: Plain, methods, sqlite }, ctx, env);
    }

    override fetch(request: Request): Promise<Response> {
      if (!request.url.startsWith(PLAIN_URL)) return super.fetch(request);
      const op = new URL(request.url).searchParams.get("op");
      return this[EFFECTS].plain.answer(op === "backup" ? op : "contents", BY_NAME);
    }

    synodPlainObject(op: PlainOp, asker: string, state?: Returned): Promise<Response> {
      return this[EFFECTS].plain.answer(op, asker, state);
    }

    apply(): never {
      throw new Error("the driver applies effects through its hooks");
    }

    override query(): never {
      throw new TypeError(`call the methods of ${Class.name} through stub(), not read()`);
    }

    save(): Saved {
      return this[EFFECTS].table.save();
    }

    restore(saved: unknown): void {
      this[EFFECTS].restore(saved as Saved);
    }

    /** Before compatibility date 2026-04-07, the runtime leaves this half of a socket open. */
    webSocketClose(socket: WebSocket): void {
      hangUp(socket);
    }
  }
  return Object.defineProperty(Wrapper, "name", { value: Class.name });
}) as unknown as typeof api.replicate;
