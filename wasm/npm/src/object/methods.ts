// Finds the methods of a class that a stub may call, and refuses a class that cannot be replicated.

import { refuse } from "./confine";

export type Class = new (ctx: object, env: object) => object;

/** The runtime would never call these on the wrapped class. */
const HANDLERS = ["connect", "webSocketMessage", "webSocketClose", "webSocketError"];
const OPERATIONS = [
  "status",
  "trace",
  "export",
  "import",
  "importPlainObject",
  "erasePlainObject",
  "moveOut",
  "move",
  "recover",
  "destroy",
];

export function isCallable(methods: Set<string>, method: string): boolean {
  return method !== "alarm" && methods.has(method);
}

/** Explains why a stub cannot call a method. */
export function missingMethod(className: string, method: string): string {
  const problem = `${className} has no method ${method} to call`;
  if (method === "alarm") return `${problem}; the alarm runs only at the time given to setAlarm`;
  if (OPERATIONS.includes(method))
    return `${problem}; for the group's operation, use group(namespace, name).${method}()`;
  return `${problem}; define it as a method of the class that you pass to replicate(), not as a field with an arrow function, or in the exported subclass`;
}

/** Returns the names of the class's methods, including inherited ones and `alarm`. */
export function methodsOf(Class: Class): Set<string> {
  const names = new Set<string>();
  for (let at = Class.prototype; at && at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      if (typeof value !== "function" || name === "constructor" || names.has(name)) continue;
      if (HANDLERS.includes(name))
        refuse(
          `the handler ${name}`,
          "handle connections in the Worker, with stub() and listen()",
        );
      names.add(name);
    }
  }
  return names;
}

/**
 * Returns a class that refuses the methods which the exported class overrides, also when another
 * method calls them. An override cannot run, because its `this` is a replica and not the plain class.
 * The last two arguments are prototypes.
 */
export function refuseOverrides(Class: Class, exported: object, wrapper: object): Class {
  const names: string[] = [];
  for (let at = exported; at && at !== wrapper; at = Object.getPrototypeOf(at))
    names.push(...Object.getOwnPropertyNames(at));
  const overridden = [...methodsOf(Class)].filter((name) => names.includes(name));
  if (!overridden.length) return Class;

  class Refusing extends Class {}
  for (const name of overridden) {
    const value = () =>
      refuse(
        `an override of ${name} in the exported class`,
        "move it to the class that you pass to replicate()",
      );
    Object.defineProperty(Refusing.prototype, name, {
      value,
      configurable: true,
      writable: true,
    });
  }
  return Object.defineProperty(Refusing, "name", { value: Class.name });
}
