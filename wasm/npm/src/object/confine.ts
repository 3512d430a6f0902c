// Keeps a method from doing what cannot be replicated. A refusal fails the whole call, even if the
// method catches it, because the class would otherwise behave differently without anyone noticing.

import * as workers from "../replicated/base";
import { bytesOf, isPlainJson, Unstorable } from "../replicated/codec";
import { type Replacement, withReplaced } from "../replicated/seeded";
import { Cloner, USE_PLAIN } from "./cloner";

const SENDING =
  "a message would leave before the writes are stored; return what is needed, and let the caller send it";
const USE_ALARM = "call ctx.storage.setAlarm, and do the work in a method alarm()";

/** Stands for the instances that share a storage. */
export interface Owner {
  /** Is called when code uses the storage or a binding although no call is running. */
  onLateUse(error: TypeError): void;
}

/** The call that is running. There is at most one, because methods are synchronous. */
let running: { owner: Owner; refusal?: TypeError } | undefined;

export function refuse(what: string, remedy: string, owner?: Owner): never {
  const error = new TypeError(`a replicated class cannot use ${what}: ${remedy}`);
  if (running) running.refusal ??= error;
  // The error will probably only reject a promise that nobody awaits.
  else owner?.onLateUse(error);
  throw error;
}

export function checkRunning(owner: Owner): void {
  if (running?.owner === owner) return;
  refuse(
    "its storage after the method has returned",
    "do the work in the method itself, not after an await or in a promise callback",
    owner,
  );
}

/** Encodes a value. The path of an unstorable part may quote the state, so it is only logged. */
export function encodeValue(value: unknown, name: string): string {
  try {
    return new Cloner(name).encode(value);
  } catch (error) {
    if (!(error instanceof Unstorable)) throw error;
    console.warn(`synod: ${error.message}`);
    return refuse(`${error.what} in a ${name}`, `${USE_PLAIN}; the Worker's log has the path`);
  }
}

/** Returns a stand-in that can be kept in a field, but not used. */
function standIn(target: object, trap: () => never): object {
  return new Proxy(target, { get: trap, apply: trap, construct: trap });
}

function blocked(name: string, owner: Owner): object {
  return standIn({}, () => refuse(name, SENDING, owner));
}

function blockedGlobal(name: string, remedy: string): object {
  return standIn(class {}, () => refuse(name, remedy));
}

export interface Bindings {
  env: object;
  exports: object;
}

/** Keeps the variables and secrets of a Worker, and blocks its other bindings. */
export function blockBindings(env: object, owner: Owner): Bindings {
  const isData = (value: unknown) => isPlainJson(value) || bytesOf(Object(value));
  const entries = Object.entries(env).map(([name, value]) => [
    name,
    isData(value) ? value : blocked(`env.${name}`, owner),
  ]);
  return { env: Object.fromEntries(entries), exports: blocked("the Worker's exports", owner) };
}

const SENDERS = ["fetch", "caches", "WebSocket", "EventSource"];
const TIMERS = ["setTimeout", "setInterval", "scheduler"];
const BLOCKED_GLOBALS = [
  ...SENDERS.map((name): Replacement => [globalThis, name, blockedGlobal(name, SENDING)]),
  ...TIMERS.map((name): Replacement => [globalThis, name, blockedGlobal(name, USE_ALARM)]),
];

if (globalThis.navigator)
  BLOCKED_GLOBALS.push([navigator, "sendBeacon", blockedGlobal("sendBeacon", SENDING)]);

/** Runs the user's code on the storage of `owner`. The bindings replace those that it can import. */
export function confine<T>(owner: Owner, { env, exports }: Bindings, work: () => T): T {
  const call: typeof running = { owner };
  running = call;
  try {
    const result = withReplaced(BLOCKED_GLOBALS, () =>
      workers.withEnvAndExports(env, exports, work),
    );
    if (call.refusal) throw call.refusal;
    return result;
  } catch (error) {
    throw call.refusal ?? error;
  } finally {
    running = undefined;
  }
}
