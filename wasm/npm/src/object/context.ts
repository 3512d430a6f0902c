// The `ctx` that a replicated class gets. Whatever it does not offer is refused with a remedy.

import { MAX_TIME } from "../replicated/timers";
import { checkRunning, refuse } from "./confine";
import type { Draft } from "./draft";
import { createKv } from "./kv";

const USE_KV = "use the synchronous methods of ctx.storage.kv";
const USE_LISTEN = "let browsers follow the group through listen()";
const REMEDIES: Record<string, string> = {
  getAlarm: "it returns a promise, so keep the alarm's time in a key",
  transaction: "use transactionSync",
  deleteAll: "delete the keys that kv.list() returns, or call destroy() on the group",
  blockConcurrencyWhile: "a constructor can read and write ctx.storage.kv directly",
  waitUntil: "let the caller do asynchronous work",
  acceptWebSocket: USE_LISTEN,
  getWebSockets: USE_LISTEN,
  setWebSocketAutoResponse: USE_LISTEN,
};

/** The results of setAlarm and deleteAlarm, which a method may return by mistake. */
export const ALARM_PROMISES = new WeakSet<object>();

function alarmPromise(): Promise<void> {
  const promise = Promise.resolve();
  ALARM_PROMISES.add(promise);
  return promise;
}

function checkAlarmTime(time: unknown): number {
  const at = typeof time === "number" || time instanceof Date ? Math.trunc(Number(time)) : 0;
  if (at > 0 && at <= MAX_TIME) return at;
  return refuse("this alarm time", "pass a Date or milliseconds, from 1970 to the year 2159");
}

function createStorage(draft: Draft, hasAlarm: boolean): object {
  const storage = {
    kv: createKv(draft),
    transactionSync(work: () => unknown): unknown {
      checkRunning(draft);
      const rollBack = draft.savepoint();
      try {
        return work();
      } catch (error) {
        rollBack();
        throw error;
      }
    },
    setAlarm(time: unknown): Promise<void> {
      checkRunning(draft);
      if (!hasAlarm) refuse("setAlarm without a handler", "add a method alarm()");
      draft.alarm = { at: Math.max(checkAlarmTime(time), Date.now()), retries: 0 };
      return alarmPromise();
    },
    deleteAlarm(): Promise<void> {
      checkRunning(draft);
      draft.alarm = null;
      return alarmPromise();
    },
  };
  return new Proxy(storage, {
    get: (_, name) =>
      typeof name === "symbol" || name in storage
        ? Reflect.get(storage, name)
        : refuse(`ctx.storage.${name}`, REMEDIES[name] ?? USE_KV, draft),
  });
}

export function createContext(
  real: object,
  { id, exports }: { id: object; exports: object },
  draft: Draft,
  hasAlarm: boolean,
): object {
  const offered = {
    id,
    props: Reflect.get(real, "props"),
    exports,
    storage: createStorage(draft, hasAlarm),
  };
  // The constructor of DurableObject accepts only the runtime's context, or an object that inherits
  // from it. So each inherited member has to be hidden, including those of a later runtime.
  const context = Object.create(real, Object.getOwnPropertyDescriptors(offered));
  const names = Object.keys(REMEDIES);
  for (const name in real) names.push(name);
  for (const name of names) {
    if (Object.hasOwn(context, name)) continue;
    const get = () =>
      refuse(`ctx.${name}`, REMEDIES[name] ?? "do that in a plain Durable Object", draft);
    Object.defineProperty(context, name, { get });
  }
  return context;
}
