// Formats the figures, messages, keys and values of a real cluster.

import { html, type TemplateResult } from "lit-html";

/** Turns a message of the server into a sentence, with its `commands` marked as code. */
export function prose(message: string): TemplateResult[] {
  const sentence = message.charAt(0).toUpperCase() + message.slice(1).replace(/\.?$/, ".");
  return sentence
    .split("`")
    .map((part, i) =>
      i % 2 ? html`<code>${keepFlagsWhole(part)}</code>` : keepFlagsWhole(part),
    );
}

/** Keeps a line from breaking at the hyphens of a flag such as --data-dir. */
function keepFlagsWhole(text: string): TemplateResult {
  const mark = (part: string, i: number) =>
    i % 2 ? html`<span class="cli-flag">${part}</span>` : part;
  return html`${text.split(/(--[\w-]+)/).map(mark)}`;
}

export function formatCount(n: number): string {
  return n.toLocaleString("en");
}

export function formatDuration(ms: number): string {
  return ms < 1000 ? `${ms}\u00a0ms` : `${(ms / 1000).toFixed(1)}\u00a0s`;
}

/** Formats a size as `synod status` does. */
export function formatBytes(n: number): string {
  const unit = Math.min(Math.floor(Math.log2(n || 1) / 10), 4);
  return unit ? `${(n / 1024 ** unit).toFixed(1)} ${" KMGT"[unit]}iB` : `${n} B`;
}

/** Shows the first `limit` bytes of a key or a value, with \xNN for those that are not text. */
export function formatStored(bytes: Uint8Array, limit: number): string {
  const [shown, isCut] = [bytes.subarray(0, limit), bytes.length > limit];
  const escaped = (part: Uint8Array) =>
    Array.from(part, (b) =>
      b >= 32 && b < 127 ? String.fromCharCode(b) : `\\x${b.toString(16).padStart(2, "0")}`,
    ).join("");
  let text: string;
  try {
    // Streaming drops a character that the limit has split, instead of calling it invalid.
    text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })
      .decode(shown, { stream: isCut })
      .replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}\ufeff]/gu, (hidden) =>
        escaped(new TextEncoder().encode(hidden)),
      );
  } catch {
    text = escaped(shown);
  }
  return isCut ? `${text}…` : text;
}

/** Returns a value as the text of a field, unless writing that text would store other bytes. */
export function editableText(bytes: Uint8Array, limit: number): string | undefined {
  if (bytes.length > limit) return undefined;
  const text = formatStored(bytes, limit);
  // An escape is longer than its byte, and a field drops line breaks.
  const isExact = new TextEncoder().encode(text).length === bytes.length && !text.includes("\n");
  return isExact ? text : undefined;
}
