// Keeps a method from doing what cannot be replicated. A refusal fails the whole call, even if the
// method catches it, because the class would otherwise behave differently without anyone noticing.

import * as workers from "../replicated/base";
import { bytesOf, isPlainJson, Unstorable } from "../replicated/codec";
import { type Replacement, withReplaced } from "../replicated/seeded";
import { Cloner } from "./cloner";

const SENDING =
  "a message would leave before the writes are stored; return what is needed, and let the caller send it";

/** The call that is running. There is at most one, because methods are synchronous. */
let running: { owner: object; refusal?: TypeError } | undefined;

export function refuse(what: string, remedy: string): never {
  const error = new TypeError(`a replicated class cannot use ${what}: ${remedy}`);
  if (running) running.refusal ??= error;
  throw error;
}

export function checkRunning(owner: object): void {
  if (running?.owner !== owner)
    refuse("its storage after the method has returned", "do the work in the method itself");
}

/** Encodes a value. The path of an unstorable part may quote the state, so it is only logged. */
export function encodeValue(value: unknown, name: string): string {
  try {
    return new Cloner(name).encode(value);
  } catch (error) {
    if (!(error instanceof Unstorable)) throw error;
    console.warn(`synod: ${error.message}`);
    return refuse(
      `${error.what} in a ${name}`,
      "use plain objects, arrays, Map, Set, Date or bytes; the Worker's log has the path",
    );
  }
}

/** Returns a stand-in that can be kept in a field, but not used. */
export function blocked(name: string, target: object = {}): object {
  const trap = () => refuse(name, SENDING);
  return new Proxy(target, { get: trap, apply: trap, construct: trap });
}

/** Keeps the variables and secrets of a Worker, and blocks its other bindings. */
export function withoutBindings(env: object): object {
  const isData = (value: unknown) => isPlainJson(value) || bytesOf(Object(value));
  return Object.fromEntries(
    Object.entries(env).map(([name, v]) => [name, isData(v) ? v : blocked(`env.${name}`)]),
  );
}

export const BLOCKED_EXPORTS = blocked("the Worker's exports");

const SENDERS = "fetch setTimeout setInterval scheduler caches WebSocket EventSource".split(" ");
const BLOCKED_GLOBALS = SENDERS.map(
  (name): Replacement => [globalThis, name, blocked(name, class {})],
);

if (globalThis.navigator)
  BLOCKED_GLOBALS.push([navigator, "sendBeacon", blocked("sendBeacon", class {})]);

/** Runs the user's code on the storage of `owner`. `env` also replaces the one that it can import. */
export function confine<T>(owner: object, env: object, work: () => T): T {
  const call: typeof running = { owner };
  running = call;
  try {
    const result = withReplaced(BLOCKED_GLOBALS, () =>
      workers.withEnvAndExports(env, BLOCKED_EXPORTS, work),
    );
    if (call.refusal) throw call.refusal;
    return result;
  } catch (error) {
    throw call.refusal ?? error;
  } finally {
    running = undefined;
  }
}
