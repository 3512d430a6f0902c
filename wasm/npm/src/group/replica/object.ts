// The Durable Object that holds a replica. Both `Replicated` and the class from `replicate` extend it.

import { DurableObject } from "../common/base";
import type { ObjectState } from "../common/runtime";
import { addTimer } from "../common/timers";
import { Code, type Methods } from "../machine/code";
import { EFFECTS, type Effects } from "../machine/effects";
import { Facts } from "../machine/facts";
import { serve } from "./serve";
import { Site } from "./site";

/**
 * An object's hidden fields. They cannot be private (#) fields, because monitoring libraries call
 * methods on a proxy of the object.
 */
const DRIVER = Symbol("synod");

/**
 * Keeps a field that DurableObject adds out of the subclass's way. The subclass may have a member
 * of the same name, and `{ ...this }` in its `save` must not include the Worker's secrets.
 */
function hideField(object: object, name: string, inherited: object): void {
  Reflect.deleteProperty(object, name);
  if (name in object) return;
  const ordinary = { configurable: true, enumerable: true, writable: true };
  Object.defineProperty(object, name, {
    configurable: true,
    get: () => inherited,
    set: (value) => Object.defineProperty(object, name, { ...ordinary, value }),
  });
}

/**
 * Keeps a stub from calling a method, which would bypass the log. RPC offers the methods of the
 * prototype, unless the instance has a property of the same name.
 */
function hideFromStubs(object: object, name: string): void {
  const value: unknown = Reflect.get(object, name);
  Object.defineProperty(object, name, { configurable: true, writable: true, value });
}

export abstract class ReplicaObject extends DurableObject implements Methods {
  private [DRIVER]: { ctx: ObjectState; open(query: URLSearchParams): Site; site?: Site };

  /**
   * Has no effects, because it also constructs spare instances, and because it runs before the
   * subclass's fields are initialized.
   */
  constructor(state: object, env: object) {
    super(state, env);
    const [ctx, Class] = [state as ObjectState, new.target];
    const construct = () => Reflect.construct(Class, [state, env]);
    const open = (query: URLSearchParams): Site => {
      const { site } = this[DRIVER];
      if (site && !site.superseded) return site;
      // A replay needs the initial state, which this instance has lost if it has run before.
      const code = new Code(site ? construct() : this, Class, construct);
      this[DRIVER].site = new Site(ctx, env, code, query);
      return this[DRIVER].site;
    };
    this[DRIVER] = { ctx, open };
    Object.defineProperty(this, DRIVER, { enumerable: false });
    hideField(this, "ctx", state);
    hideField(this, "env", env);
    for (const name of ["apply", "query", "save", "restore"]) hideFromStubs(this, name);
  }

  abstract apply(command: unknown, time: number, version: number): unknown;
  abstract save(version: number): unknown;
  abstract restore(saved: unknown, version: number): void;

  query(_query: unknown, _time: number): unknown {
    throw new Error(`${this.constructor.name} has no method query`);
  }

  proposeAt(time: number, command: unknown): void {
    addTimer(time, command);
  }

  fetch(request: Request): Promise<Response> {
    return serve(request, this[DRIVER].open);
  }

  async alarm(info?: { scheduledTime?: number }): Promise<void> {
    const { ctx, open, site } = this[DRIVER];
    // An erased site has lost its tables.
    const facts = site && !site.erased ? site.store : new Facts(ctx.storage.sql);
    const alarm = facts.get("alarm");
    if (alarm) return open(new URLSearchParams(alarm.query)).onAlarm();

    // The driver has never set an alarm here, so this one is from before the class was wrapped.
    if (alarm === undefined && !facts.get("destroyed"))
      (Reflect.get(this, EFFECTS) as Effects | undefined)?.plain.ring(info?.scheduledTime);
  }
}
