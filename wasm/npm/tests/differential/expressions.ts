// Random source text for keys, values and options. The choices follow Cloudflare's documentation of
// storage and RPC and the structured clone algorithm, and include arguments of the wrong type.

import type { Random } from "../../src/testing/random";

const LETTERS = ["a", "a", "b", "b", "c", "\0", "\x7f", "é", "\ud7ff", "\ue000", "\uffff", "😀"];
const ODD_KEYS = [
  ...['""', '"__proto__"', '"\\u{10ffff}"', "1", "-0", "1n", "null", "undefined", "true"],
  ...['["a", "b"]', "{}", '{ toString: () => "b" }', 'new String("a")', "Symbol()"],
];
const ODD_LIMITS = [
  ...["0", "-1", "0.5", "1.9", "NaN", "Infinity", '"2"', '"x"', "null", "undefined", "true"],
  ...["2n", "[2]", "2 ** 31 - 1", "2 ** 31", "Number.MAX_SAFE_INTEGER"],
];
const ODD_OPTIONS = ["", "undefined", "null", '"a"', "1", "[]", "() => {}", "{ other: 1 }"];
const ODD_FLAGS = ["false", "0", "1", '""', '"false"', "null", "undefined"];

const LEAVES = [
  ...["undefined", "null", "true", "0", "-0", "1.5", "1e21", "5e-324", "NaN", "-Infinity"],
  ...["0n", "-(2n ** 70n)", '""', '"text"', '"\\ud800"', '"😀\\u2028\\0"', '"@1"', '"=1"'],
  ...["new Date(0)", "new Date(-1e15)", "new Date(NaN)", "new ArrayBuffer(3)", "new Array(3)"],
  ...["new Uint8Array([1, 255])", "new Uint8Array()", "new Float64Array([-0, NaN])"],
  ...["new BigInt64Array([-1n])", "new DataView(new ArrayBuffer(2))", '"x😀".repeat(700)'],
  "new Int16Array([1, 2, 3, 4]).subarray(1, 3)",
  "((bytes) => [bytes, bytes.buffer, new Int8Array(bytes.buffer)])(new Uint8Array([1, 200]))",
  '{ $: "undefined", v: null }',
  "{ toJSON: 1, length: 2, constructor: 3 }",
];
/** A plain object stores some of these, and throws a DataCloneError for the others. */
const REFUSED_VALUES = [
  ...["/a/g", 'new Error("stored")', "new (class Seat { row = 1 })()", "new Number(1)"],
  ...["() => 1", "Symbol()", "new WeakMap()", "new Headers()", "new Float16Array(1)"],
  ...["((list) => (list.push(list), list))([])", "new (class extends Map {})()"],
  "Object.create({ inherited: 1 })",
];

export class Expressions {
  /** Whether the text so far has something that `replicate` is documented to refuse. */
  refusable = false;

  /** With `strict`, nothing is generated that `replicate` may refuse. */
  constructor(
    readonly random: Random,
    private strict = false,
  ) {}

  /** Decides at random whether to generate something that may be refused. */
  risk(chance: number): boolean {
    const taken = !this.strict && this.random.chance(chance);
    this.refusable ||= taken;
    return taken;
  }

  several(most: number, make: () => string): string[] {
    return Array.from({ length: 1 + this.random.below(most) }, make);
  }

  key(): string {
    const { random } = this;
    if (this.risk(0.002)) return random.pick(['"a\\ud83d"', '"\\ude00"']);
    if (random.chance(0.08)) return random.pick(ODD_KEYS);
    return JSON.stringify(this.several(2, () => random.pick(LETTERS)).join(""));
  }

  listOptions({ limited = true } = {}): string {
    const { random } = this;
    if (random.chance(0.15)) return random.pick(ODD_OPTIONS);
    const bounds = ["start", "startAfter", "end", "prefix"].filter(() => random.chance(0.22));
    const fields = bounds.map((name) => `${name}: ${this.key()}`);
    if (random.chance(0.4))
      fields.push(`reverse: ${random.chance(0.8) || random.pick(ODD_FLAGS)}`);
    if (limited && random.chance(0.4))
      fields.push(`limit: ${random.pick(random.chance(0.7) ? ["1", "2", "5"] : ODD_LIMITS)}`);
    return `{ ${fields.join(", ")} }`;
  }

  value(depth = 2): string {
    const { random } = this;
    if (this.risk(0.004)) return random.pick(REFUSED_VALUES);
    if (!depth || random.chance(0.45)) return random.pick(LEAVES);
    const inner = () => this.value(depth - 1);
    return random.pick([
      () => `[${this.several(3, inner)}]`,
      () => `[, ${inner()}, , ]`,
      () => `Object.assign([1], { named: ${inner()} })`,
      () => `{ b: ${inner()}, a: ${inner()}, 1: 1 }`,
      () => `{ ["__proto__"]: ${inner()} }`,
      () => `{ $: ${inner()}, ["__proto__"]: 1 }`,
      () => `{ get computed() { return ${inner()}; }, [Symbol.for("hidden")]: 1 }`,
      () => `Object.freeze({ frozen: ${inner()} })`,
      () => `new Map([[${inner()}, ${inner()}], ["k", 1]])`,
      () => `new Set([${this.several(3, inner)}])`,
      () => `((shared) => ({ one: shared, two: [shared] }))(${inner()})`,
    ])();
  }

  /** Storage accepts an object without a prototype, unlike RPC. */
  storedValue(): string {
    if (!this.random.chance(0.05)) return this.value();
    return `Object.assign(Object.create(null), { field: ${this.value(1)} })`;
  }
}
