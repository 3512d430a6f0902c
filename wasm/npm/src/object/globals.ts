// Makes some of the runtime's functions act differently for the code of a call, also after an `await`.
//
// Each of them is replaced with a proxy that checks who is calling it, and otherwise is the function
// itself. The property stays an ordinary one, because libraries for mocks cannot replace an accessor.
// The proxy is never removed, because a callback may still run long after its call has failed.

import { refuse, SENDING, USE_LISTEN } from "./confine";
import { currentInvocation } from "./invocation";

const USE_ALARM = "call ctx.storage.setAlarm, and do the work in a method alarm()";

/** The functions that a call cannot use, by their paths from the global object, with the remedies. */
const REFUSED = {
  fetch: SENDING,
  "navigator.sendBeacon": SENDING,
  "caches.open": SENDING,
  "Cache.prototype.match": SENDING,
  "Cache.prototype.put": SENDING,
  "Cache.prototype.delete": SENDING,
  WebSocket: SENDING,
  EventSource: SENDING,
  WebSocketPair: USE_LISTEN,
  setTimeout: USE_ALARM,
  setInterval: USE_ALARM,
  "scheduler.wait": USE_ALARM,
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

/** A proxy has itself under this key. It also serves the calls of another copy of the package. */
const GUARD = Symbol.for("synod.guard");

type Method = (this: unknown, ...args: unknown[]) => unknown;
type Work = [prototype: object, name: string | symbol, isGated: boolean];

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
    // A mock may return anything.
    const result = real.apply(this, args) as { then?: unknown; next?: Method } | undefined;
    if (result?.then) return watch(result as Promise<unknown>);
    if (result?.next) result.next = watched(result.next, watch);
    return result;
  };
}

/** Keeps a proxy in one property, whatever function other code puts there. */
class Guard {
  private proxies = new WeakMap<Method, Method>();
  /** The latest proxy. Comparing with it is faster than reading a property through it. */
  private latest: Method | undefined;

  constructor(
    private findOwner: () => object,
    private name: string | symbol,
    /** Returns the function that a call gets in place of the real one. */
    private forCalls: (real: Method) => Method,
    private onFailure?: () => void,
  ) {}

  install(): void {
    const { name } = this;
    const owner = this.findOwner();
    const real: unknown = Reflect.get(owner, name);
    if (real === this.latest || !needsProxy(real)) return;

    const holder = holderOf(owner, name) ?? owner;
    const get = Object.getOwnPropertyDescriptor(holder, name)?.get;
    const toProxy = (value: unknown) => (needsProxy(value) ? this.proxyFor(value) : value);
    // Other code's accessor may yield another function each time, so it has to stay.
    const property = get ? { get: () => toProxy(get.call(owner)) } : { value: toProxy(real) };
    if (!Reflect.defineProperty(holder, name, property)) this.onFailure?.();
  }

  private proxyFor(real: Method): Method {
    const known = this.proxies.get(real);
    if (known) return known;

    const replacement = this.forCalls(real);
    const current = () => (currentInvocation() ? replacement : real);
    const proxy: Method = new Proxy(real, {
      apply: (_, self, args) => Reflect.apply(current(), self, args),
      construct: (_, args, as) => Reflect.construct(current(), args, as === proxy ? real : as),
      get: (_, key, receiver) => (key === GUARD ? proxy : Reflect.get(real, key, receiver)),
    });
    this.proxies.set(real, proxy);
    this.latest = proxy;
    // This keeps `socket.constructor === WebSocket` true.
    if (real.prototype?.constructor === real)
      Reflect.defineProperty(real.prototype, "constructor", { value: proxy });
    return proxy;
  }
}

/** Returns the object in the prototype chain that has the property. */
function holderOf(object: object | null, name: string | symbol): object | null {
  if (!object || Object.hasOwn(object, name)) return object;
  return holderOf(Object.getPrototypeOf(object), name);
}

function needsProxy(value: unknown): value is Method {
  return typeof value === "function" && Reflect.get(value, GUARD) !== value;
}

/** A frozen prototype is no error, because untracked work can still be awaited. */
function tracked([prototype, name, isGated]: Work): Guard {
  function track(work: Promise<unknown>): Promise<unknown> {
    const invocation = currentInvocation();
    if (invocation && isGated) return invocation.track(work);
    invocation?.include(work);
    return work;
  }
  const forCalls = (real: Method) => watched(real, track);
  return new Guard(() => prototype, name, forCalls);
}

function refused([path, remedy]: [string, string]): Guard {
  const names = path.split(".");
  const name = names.pop()!;
  const findOwner = () =>
    names.reduce<object>((parent, step) => Reflect.get(parent, step) ?? {}, globalThis);
  function refuseUse(): never {
    return refuse(path, remedy);
  }
  const onFailure = () =>
    refuse(
      `a global ${path} that is not configurable`,
      "redefine it with configurable: true, or assign to it",
    );
  return new Guard(findOwner, name, () => refuseUse, onFailure);
}

/** Is needed before each call, because other code may have replaced a function. */
export function guardGlobals(): void {
  guards ??= [...Object.entries(REFUSED).map(refused), ...listWork().map(tracked)];
  for (const guard of guards) guard.install();
}
