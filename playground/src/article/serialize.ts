// Turns lit-html templates into HTML without a DOM, so that the article can use the page's views.
// It supports what those views use. Lit's own server renderer would drop `.textContent` bindings,
// which hold every label of the cluster view.

import { nothing, type TemplateResult } from "lit-html";
import { getDirectiveClass, isTemplateResult } from "lit-html/directive-helpers.js";
import { repeat } from "lit-html/directives/repeat.js";

/** Matches the start of a binding whose value has no quotes, such as ` x=` or ` @click=`. */
const BINDING = /\s+([@.?]?)([\w-]+)=$/;
const REPEAT = getDirectiveClass(repeat([], String));

export function serialize(value: unknown): string {
  if (value === nothing || value === undefined || value === null) return "";
  if (Array.isArray(value)) return value.map(serialize).join("");
  if (isTemplateResult(value)) return fill(value as TemplateResult);
  if (getDirectiveClass(value) === REPEAT) {
    type Arguments = [unknown[], unknown, (item: unknown, index: number) => unknown];
    const [items, , view] = (value as { values: Arguments }).values;
    return serialize(items.map(view));
  }
  // Coordinates have up to 17 digits, which compress badly.
  if (typeof value === "number") return String(Math.round(value * 100) / 100);
  if (typeof value !== "string") throw new Error(`cannot serialize this ${typeof value}`);
  return value.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

function fill({ strings, values }: TemplateResult): string {
  let result = "";
  let content = ""; // belongs after the end of the open tag
  for (const [i, source] of strings.entries()) {
    let part = source.replace(/\n\s*/g, "\n");
    if (content && part.includes(">")) {
      part = part.replace(">", () => `>${content}`);
      content = "";
    }
    const [, kind, name] = BINDING.exec(part) ?? [];
    const value = values[i];
    result += part.replace(BINDING, "");
    if (!name) result += serialize(value);
    else if (kind === "@" || value === nothing) continue;
    else if (kind === "") result += ` ${name}="${serialize(value)}"`;
    else if (name === "textContent") content = serialize(value);
    else throw new Error(`cannot serialize the binding ${kind}${name}`);
  }
  return result;
}
