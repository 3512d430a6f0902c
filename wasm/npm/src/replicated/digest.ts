// Compares values, directly or by their digests. The order of an object's properties does not count,
// and neither do undefined properties, because a correct `restore` may change both.
//
// Digests are stored and sent to peers, so the algorithm must not change.

import { bytesOf, formatPath, kindOf, type Step } from "./codec";
import { toBase64 } from "./parts";

/** Splits a value into a label and its children. */
function split(value: unknown): [label: string, children: [Step, unknown][]] {
  if (typeof value === "function") return ["function", []];
  if (typeof value !== "object" || value === null)
    return [`${typeof value} ${String(value)}`, []];
  const [kind, bytes] = [kindOf(value), bytesOf(value)];
  if (bytes) return [`${kind} ${toBase64(bytes)}`, []];
  if (kind === "Map" || kind === "Set")
    return [kind, [...[...(value as Set<unknown>)].entries()]];
  if ("toJSON" in value && typeof value.toJSON === "function")
    return [`${kind} ${JSON.stringify(value)}`, []];
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  if (Array.isArray(value))
    return [kind, fields.map(([key, item], i) => [key === String(i) ? i : key, item])];
  return [hasMethods(value) ? "instance" : kind, fields.sort(([a], [b]) => (a < b ? -1 : 1))];
}

function hasMethods(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  if (!prototype || !Object.getPrototypeOf(prototype)) return false;
  return Reflect.ownKeys(prototype).some((key) => key !== "constructor") || hasMethods(prototype);
}

/** Returns a 64-bit hash in hexadecimal. It detects accidents, and is not cryptographic. */
export function digest(root: unknown): string {
  let [high, low] = [1, 2];
  const mix = (n: number) => {
    low = Math.imul(low ^ n, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high + low, 0x85ebca6b);
    high ^= high >>> 13;
  };
  const add = (text: string) => {
    mix(text.length);
    for (let i = 0; i < text.length; i++) mix(text.charCodeAt(i));
  };
  const visit = (value: unknown) => {
    const [label, children] = split(value);
    add(label);
    mix(children.length);
    for (const [step, child] of children) {
      add(String(step));
      visit(child);
    }
  };
  visit(root);
  return [high, low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
}

/** Returns the path of the first difference between two values, or undefined if there is none. */
export function difference(a: unknown, b: unknown, path: Step[]): string | undefined {
  if (a === b) return undefined;
  const [[label, children], [otherLabel, otherChildren]] = [split(a), split(b)];
  if (label !== otherLabel) return formatPath(path);
  const others = new Map(otherChildren);
  for (const [step, child] of children) {
    const found = difference(child, others.get(step), [...path, step]);
    if (found) return found;
    others.delete(step);
  }
  const [extra] = others.keys();
  return extra === undefined ? undefined : formatPath([...path, extra]);
}
