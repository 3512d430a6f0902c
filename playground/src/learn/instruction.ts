// The instruction of a lesson page: the teacher's text, and the click that makes the page's move.

import { html, nothing, type TemplateResult } from "lit-html";
import { MENU_ENTRIES } from "../model/menu-entries";
import type { Gesture, Page } from "../state/course";
import { marked, unmarked } from "./markup";

export function instruction(page: Page): TemplateResult {
  const { gesture } = page;
  if (!gesture) return html`${marked(page.do)}`;
  const click = clickOf(gesture, page.show?.includes("puzzle") ?? false);
  const entry = MENU_ENTRIES[gesture.entry];
  const sentence = html`<span class="gesture">${click}, and choose <b>${entry}</b>.</span>`;
  const isRepetition = unmarked(page.do) === `${click}, and choose ${entry}.`;
  return html`${isRepetition ? nothing : marked(page.do)} ${sentence}`;
}

function clickOf({ node, message, from, to }: Gesture, isPuzzle: boolean): string {
  if (!node && !message) return "Click any node";
  // In a puzzle, finding the target is the task.
  if (isPuzzle) return `Find the ${node ? "node" : "message"}, click it`;
  return `Click ${node ?? `the highlighted message from ${from} to ${to}`}`;
}
