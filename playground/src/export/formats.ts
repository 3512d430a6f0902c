// Exports a run as an HTML iframe, a Mermaid diagram or a Go test. Titles, names and values are
// user input, and are escaped in each format.

import { Dash, Flag, Mark, NO_ROW } from "../engine/core.gen";
import type { Layout } from "../engine/layout";

/** The kinds of event symbol that become notes in a Mermaid diagram. */
const NOTED = new Set([
  Mark.Chosen,
  Mark.Lead,
  Mark.StepDown,
  Mark.Crash,
  Mark.Restart,
  Mark.Note,
  Mark.Violation,
  Mark.Alarm,
]);

/** Returns the iframe element that embeds a link in another page. */
export function frame(link: string, title: string): string {
  return (
    `<iframe src="${escapeHTML(link)}" title="${escapeHTML(title)}" width="960" height="540" ` +
    `style="border:0;max-width:100%" allow="fullscreen" loading="lazy"></iframe>`
  );
}

export function escapeHTML(text: string): string {
  return text.replace(/[&"<>]/g, (c) => `&#${c.charCodeAt(0)};`);
}

/**
 * Returns a Mermaid sequence diagram. Mermaid has no time axis, so each arrow is placed where its
 * message arrives or is lost. `sentence` describes an event in words.
 */
export function mermaid(
  layout: Layout,
  nodes: string[],
  title: string,
  sentence: (event: number) => string,
): string {
  const lines: { event: number; text: string }[] = [];
  for (let i = 0; i < layout.arrowCount; i++) {
    const a = layout.arrow(i);
    const line = a.dash === Dash.Solid ? "-" : "--";
    const arrives = a.end >= 0 && !(a.flags & Flag.Lost);
    const head = arrives ? ">>" : a.flags & Flag.Lost ? "x" : ")";
    const event = a.end >= 0 ? a.end : a.flags & Flag.Lost ? a.send : layout.count;
    const label = escapeMermaid(a.label || layout.labelOf(a.send) || "message");
    lines.push({ event, text: `n${a.from}${line}${head}n${a.to}: ${label}` });
  }
  const all = nodes.length > 1 ? `n0,n${nodes.length - 1}` : "n0";
  for (let i = 0; i < layout.markCount; i++) {
    const { event, kind, row } = layout.mark(i);
    if (!NOTED.has(kind)) continue;
    const over = row === NO_ROW || kind === Mark.Violation ? all : `n${row}`;
    lines.push({ event, text: `Note over ${over}: ${escapeMermaid(sentence(event))}` });
  }
  lines.sort((a, b) => a.event - b.event);
  const head = nodes.map((name, i) => `participant n${i} as ${escapeMermaid(name)}`);
  if (title) head.unshift(`title ${escapeMermaid(title)}`);
  return [
    "sequenceDiagram",
    ...[...head, ...lines.map((l) => l.text)].map((l) => `  ${l}`),
    "",
  ].join("\n");
}

/** Escapes every character that Mermaid or a browser could interpret as markup. */
function escapeMermaid(text: string): string {
  const plain = text.replace(/\s+/g, " ").trim();
  return plain.replace(/[^\p{L}\p{M}\p{N} ,.()=+/!?'_-]/gu, (c) => `#${c.codePointAt(0)};`);
}

/** Returns a Go test file that runs a scenario and fails if its expectations are not met. */
export function goTest(text: string, title: string, link: string): string {
  const comment = link && `// View this run at ${link.replace(/\s/g, "")}\n`;
  return `package synod

import (
	"testing"

	"github.com/synodlab/synod/core/scenario"
)

${comment}func Test${goName(title)}(t *testing.T) {
	f, err := scenario.Parse("run.synod", text${goName(title)}, scenario.Known())
	if err != nil {
		t.Fatal(err)
	}
	verdict, err := scenario.RunFile(f, scenario.Choice{})
	if err != nil {
		t.Fatal(err)
	}
	if !verdict.Passed {
		t.Errorf("%s", verdict.AppendJSON(nil))
	}
}

const text${goName(title)} = ${goText(text)}
`;
}

/** Makes a Go identifier from the ASCII letters and digits of a title. */
function goName(title: string): string {
  const words = title.match(/[a-z0-9]+/gi) ?? [];
  const name = words.map((w) => w[0]!.toUpperCase() + w.slice(1)).join("");
  return name.slice(0, 60) || "Scenario";
}

/** Returns a text as a Go string literal. It uses backquotes if the text allows that. */
function goText(text: string): string {
  if (!/[`\r\0\uFEFF]/.test(text)) return `\`${text}\``;
  const lines = text.match(/[^\n]*\n|[^\n]+$/g) ?? [""];
  return lines
    .map((line) =>
      JSON.stringify(line.replace(/\p{Surrogate}/gu, "\uFFFD")).replaceAll("\uFEFF", "\\uFEFF"),
    )
    .join(" +\n\t");
}
