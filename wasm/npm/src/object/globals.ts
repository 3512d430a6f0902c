// Gives the code of a call its own view of some globals, which also holds after an `await`.
//
// Each of those properties becomes an accessor. Outside a call it yields the value that the property
// would otherwise have, and it can be assigned as before. It is never removed, because a callback
// may still run long after its call has failed.

import { blocked, refuse, SENDING, USE_LISTEN } from "./confine";
import { currentInvocation } from "./invocation";

const USE_ALARM = "call ctx.storage.setAlarm, and do the work in a method alarm()";

/** The globals that a call cannot use, with the remedy for each. */
export const REFUSED_GLOBALS = {
  fetch: SENDING,
  caches: SENDING,
  WebSocket: SENDING,
  EventSource: SENDING,
  WebSocketPair: USE_LISTEN,
  setTimeout: USE_ALARM,
  setInterval: USE_ALARM,
  scheduler: USE_ALARM,
};

const BODY = ["arrayBuffer", "blob", "bytes", "formData", "json", "text"];
const READER = ["read", "readAtLeast", "cancel"];
/** The methods whose promises the runtime settles in its own time, by class. */
const WORK: Record<string, (string | symbol)[]> = {
  SubtleCrypto: [
    ...["digest", "sign", "verify", "encrypt", "decrypt", "deriveBits", "deriveKey"],
    ...["generateKey", "importKey", "exportKey", "wrapKey", "unwrapKey"],
  ],
  Request: BODY,
  Response: BODY,
  Blob: BODY,
  ReadableStream: ["pipeTo", "cancel", "values", Symbol.asyncIterator],
  ReadableStreamDefaultReader: READER,
  ReadableStreamBYOBReader: READER,
  WritableStream: ["close", "abort"],
  WritableStreamDefaultWriter: ["write", "close", "abort"],
};

/** workerd settles these classes' promises at once, so no section keeps their results back. */
const UNGATED = ["SubtleCrypto", "Blob"];

/** Marks our getters. They also serve the calls of another copy of the package. */
const GUARD = Symbol.for("synod.guard");

type Method = (this: unknown, ...args: unknown[]) => unknown;
type Work = [prototype: object, name: string | symbol, isGated: boolean];
type Guard = [owner: object, name: string | symbol, forCalls: (real: never) => unknown];

let guards: Guard[] | undefined;

export function listWork(): Work[] {
  return Object.entries(WORK).flatMap(([className, names]) => {
    const prototype: object = Reflect.get(globalThis, className)?.prototype ?? {};
    const present = names.filter((name) => name in prototype);
    return present.map((name): Work => [prototype, name, !UNGATED.includes(className)]);
  });
}

/** Wraps a method from `listWork`, so that its promises, or its iterator's, go through `watch`. */
export function watched(real: Method, watch: (work: Promise<unknown>) => unknown): Method {
  return function (...args) {
    const result = real.apply(this, args) as Promise<unknown> | { next: Method };
    if ("then" in result) return watch(result);
    result.next = watched(result.next, watch);
    return result;
  };
}

function tracked([prototype, name, isGated]: Work): Guard {
  function track(work: Promise<unknown>): Promise<unknown> {
    const invocation = currentInvocation();
    if (invocation && isGated) return invocation.track(work);
    invocation?.include(work);
    return work;
  }
  return [prototype, name, (real) => watched(real, track)];
}

function listGuards(): Guard[] {
  const refused = (owner: object, name: string, remedy: string): Guard => [
    owner,
    name,
    (real) => blocked(name, remedy, real),
  ];
  return [
    ...Object.entries(REFUSED_GLOBALS).map(([name, remedy]) => refused(globalThis, name, remedy)),
    refused(globalThis.navigator ?? {}, "sendBeacon", SENDING),
    ...listWork().map(tracked),
  ];
}

function install(guard: Guard): void {
  const [owner, name, forCalls] = guard;
  let holder = owner;
  while (holder && !Object.hasOwn(holder, name)) holder = Object.getPrototypeOf(holder);
  const original = holder && Object.getOwnPropertyDescriptor(holder, name);
  if (!original || (original.get && GUARD in original.get)) return;
  if (!original.configurable) {
    // Untracked work can still be awaited, but an unguarded global could send.
    if (owner !== globalThis) return;
    const remedy = "redefine it with configurable: true, or assign to it";
    refuse(`a global ${String(name)} that is not configurable`, remedy);
  }

  const real = Reflect.get(owner, name) as never;
  const replacement = forCalls(real);
  const get = Object.assign(() => (currentInvocation() ? replacement : real), { [GUARD]: true });
  function set(this: object | undefined, value: never): void {
    // An object that only inherits the property gets its own, as it would without the accessor.
    if (this && this !== holder) {
      const ordinary = { configurable: true, enumerable: true, writable: true };
      Object.defineProperty(this, name, { ...ordinary, value });
      return;
    }
    // A new accessor leaves this one as it is, for code that has saved it and will put it back.
    Object.defineProperty(holder, name, { value, writable: true });
    install(guard);
  }
  Object.defineProperty(holder, name, { get, set });
}

/** Is needed before each call, because other code may have redefined a property. */
export function guardGlobals(): void {
  guards ??= listGuards();
  for (const guard of guards) install(guard);
}
