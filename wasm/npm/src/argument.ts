// Arguments are judged here: WebAssembly would make a number of anything, without a word.

/** What a value must be, in words, and the test of that. */
export type Rule = readonly [wanted: string, holds: (value: unknown) => boolean];

export const STRING: Rule = ["a string", (v) => typeof v === "string"];
export const BOOLEAN: Rule = ["true or false", (v) => typeof v === "boolean"];
export const FUNCTION: Rule = ["a function", (v) => typeof v === "function"];
export const OBJECT: Rule = ["an object", (v) => typeof v === "object" && v !== null];
// Not instanceof: test runners and frames have a Uint8Array of their own.
export const BYTES: Rule = ["a Uint8Array", (v) => kindOf(v) === "Uint8Array"];
export const PUBLIC_URL: Rule = [
  "an http or https URL without a #",
  (v) => typeof v === "string" && /^(https?:\/\/[^\s#]+)?$/.test(v),
];

export function integer(least: number, most = Number.MAX_SAFE_INTEGER): Rule {
  return [
    `an integer from ${least} to ${most}`,
    (v) => typeof v === "number" && Number.isInteger(v) && v >= least && v <= most,
  ];
}

export function oneOf(words: readonly unknown[]): Rule {
  return [`one of ${words.join(", ")}`, (v) => words.includes(v)];
}

export function check(name: string, value: unknown, [wanted, holds]: Rule): void {
  if (!holds(value)) throw new TypeError(`${name} must be ${wanted}, not ${shown(value)}`);
}

/** Judges the options that are given. A name without a rule is a mistake of spelling. */
export function checkOptions<T extends object>(options: T, rules: Record<keyof T, Rule>): void {
  check("options", options, OBJECT);
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(rules, name))
      throw new TypeError(
        `there is no option ${name}; expected ${Object.keys(rules).join(", ")}`,
      );
    if (value !== undefined) check(name, value, rules[name as keyof T]);
  }
}

function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 60));
  if (typeof value === "bigint") return `${value}n`;
  return Object(value) === value ? `this ${kindOf(value)}` : String(value);
}
