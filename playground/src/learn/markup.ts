// Renders the small subset of Markdown that lessons use.

import { html, type TemplateResult } from "lit-html";

/** Matches a marked span. An asterisk between spaces is a multiplication sign. */
const SPAN = /(\*+[^*\s](?:[^*]*[^*\s])?\*+|`[^`]+`)/g;
const MARKS = /^[*`]+|[*`]+$/g;

/** Returns a line as plain text. */
export function unmarked(text: string): string {
  return text.replace(SPAN, (span) => span.replace(MARKS, ""));
}

/** Renders a line in which asterisks mark a term or a button, and backticks mark code. */
export function marked(text: string): (string | TemplateResult)[] {
  return text.split(SPAN).map((part, i) => {
    if (i % 2 === 0) return part;
    const inner = part.replace(MARKS, "");
    return part.startsWith("`")
      ? html`<code translate="no">${inner}</code>`
      : html`<b>${inner}</b>`;
  });
}

const MARKERS = [/^[-*] /, /^\d+\. /];

/** Renders paragraphs. Consecutive ones that begin with a bullet or a number form a list. */
export function paragraphs(text: string): TemplateResult[] {
  const blocks: { marker: RegExp | undefined; parts: string[] }[] = [];
  for (const part of text.split("\n\n")) {
    const marker = MARKERS.find((m) => m.test(part));
    const last = blocks.at(-1);
    if (marker && marker === last?.marker) last.parts.push(part);
    else blocks.push({ marker, parts: [part] });
  }
  return blocks.map(({ marker, parts }) => {
    if (!marker) return html`<p>${marked(parts[0]!)}</p>`;
    const items = parts.map((part) => html`<li><p>${marked(part.replace(marker, ""))}</p></li>`);
    const start = Number.parseInt(parts[0]!, 10);
    return Number.isNaN(start) ? html`<ul>${items}</ul>` : html`<ol start=${start}>${items}</ol>`;
  });
}
