// Describes values so exactly that any difference which a class could observe changes the text. It
// shares no code with the package's encoding.

const MAX_CHARACTERS = 3000;

/** Classes store descriptions of stored descriptions, which would otherwise outgrow the limits. */
function showText(text: string): string {
  if (text.length <= MAX_CHARACTERS) return JSON.stringify(text);
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0;
  return `${text.length} characters with hash ${hash}`;
}

export function show(root: unknown): string {
  const seen: object[] = [];

  function contents(value: object): unknown[] {
    if (value instanceof Date) return [value.getTime()];
    if (value instanceof Map || value instanceof Set) return [...value];
    if (value instanceof ArrayBuffer) return [...new Uint8Array(value)];
    if (ArrayBuffer.isView(value)) return [value.byteOffset, value.byteLength, value.buffer];
    return Object.entries(Object.getOwnPropertyDescriptors(value)).flatMap(([key, field]) => [
      field.writable ? key : `read-only ${key}`,
      Reflect.get(value, key),
    ]);
  }

  function visit(value: unknown): string {
    if (typeof value === "string") return showText(value);
    if (typeof value === "bigint") return `${value}n`;
    if (typeof value === "function") return "function";
    if (Object.is(value, -0)) return "-0";
    if (typeof value !== "object" || !value) return String(value);
    if (seen.includes(value)) return `#${seen.indexOf(value)}`;
    seen.push(value);
    const type = Object.getPrototypeOf(value)?.constructor.name ?? "NoPrototype";
    return `${type}(${contents(value).map(visit).join(" ")})`;
  }

  return visit(root);
}

/** Omits the message of an error from the runtime, whose wording is not part of its API. */
export function showError(error: unknown): string {
  if (!(error instanceof Error)) return `threw ${show(error)}`;
  const message = error.message.startsWith("own") ? error.message : "";
  return `threw ${error.constructor.name} ${error.name} ${message}`;
}

export async function showMessage(message: Request | Response): Promise<string> {
  const { method, status, statusText, url, headers, body } = message as Request & Response;
  return show([
    method,
    status,
    statusText,
    url,
    [...headers],
    body && (await message.arrayBuffer()),
  ]);
}

/** Changes a value in place, as a class might after it has stored or loaded it. */
export function mutate(value: unknown): unknown {
  if (value instanceof Date) value.setTime(7);
  else if (value instanceof Map) value.set("mutated", 1);
  else if (value instanceof Set) value.add("mutated");
  else if (value instanceof Uint8Array) value.fill(7);
  else if (Array.isArray(value)) value.push(mutate(value[0]));
  else if (typeof value === "object" && value) Reflect.set(value, "mutated", 1);
  return value;
}

/**
 * Skips a row that comes twice. SQLite leaves it undefined whether a cursor returns its current row
 * again after that has been overwritten, and a plain object sometimes does.
 */
export function distinct(rows: Iterator<[string, unknown]>): IterableIterator<[string, unknown]> {
  let previous: string | undefined;
  return {
    next() {
      let row = rows.next();
      while (!row.done && row.value[0] === previous) row = rows.next();
      previous = row.value?.[0];
      return row;
    },
    [Symbol.iterator]() {
      return this;
    },
  };
}
