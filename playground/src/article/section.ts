// One page of the course as a section of the article.

import { html, nothing, type TemplateResult } from "lit-html";
import { marked, paragraphs } from "../learn/markup";
import type { Answer, Page, Path, Rule } from "../state/course";
import { figure } from "./figure";
import type { Recording } from "./record";
import type { SymbolKey } from "./symbols";

export interface Section {
  /** The fragment of the section's address. */
  name: string;
  title: string;
  body: TemplateResult;
}

export function lessonSection(path: Path, recording: Recording, key: SymbolKey): Section {
  const { name, title, say, show } = recording.page;
  const lesson = `./#${path.name}.${name}`;
  const body = show?.includes("exercise")
    ? exercise(recording, lesson)
    : html`${paragraphs(say)} ${story(recording, lesson, key)}`;
  return { name, title, body };
}

/** An exercise has neither a result nor a conclusion until the reader has done it. */
function exercise({ page, opening }: Recording, lesson: string): TemplateResult {
  return html`<p>This section is <a href=${lesson}>an interactive exercise</a>, which checks each of
      your decisions. If you only want to read, skip to
      <a href="#algorithm">the whole algorithm</a>.</p>
    ${paragraphs(page.say)} ${figure(opening, lesson, "exercise")}`;
}

function story(
  { page, opening, move, result }: Recording,
  lesson: string,
  key: SymbolKey,
): TemplateResult {
  return html`${figure(opening, lesson, "opening")} ${key.explain(opening)}
    ${question(page, lesson)}
    ${move ? html`<p class="move">Now ${move}</p>` : nothing}
    ${figure(result, lesson, "result")} ${key.explain(result)}
    <p class="goal">${marked(page.goal)}</p>
    ${paragraphs(page.so)} ${page.rules ? newRules(page.rules) : nothing}`;
}

function question(page: Page, lesson: string): TemplateResult | typeof nothing {
  const text = questionOf(page);
  if (!text) return nothing;
  const choices = page.question?.answers.map((answer, i) => choice(answer, i, lesson));
  return html`<div class="question"><p>${marked(text)}</p>${choices}</div>`;
}

/** Returns the page's question, if it has one. A puzzle asks it in its instruction. */
function questionOf(page: Page): string | undefined {
  if (page.question) return page.question.text;
  return page.show?.includes("puzzle") ? page.do : undefined;
}

function choice(answer: Answer, index: number, lesson: string): TemplateResult {
  const watch = html`<a class="watch" href=${lesson} data-start=${index}>Watch that happen</a>`;
  return html`<details>
    <summary>${marked(answer.text)}</summary>
    <p class="verdict ${answer.right ? "right" : "wrong"}">
      <strong>${answer.right ? "Right." : "No."}</strong>
      ${marked(answer.because)} ${answer.run ? watch : nothing}
    </p>
  </details>`;
}

function newRules(rules: Rule[]): TemplateResult {
  return html`<div class="rules">
    <p>New in <a href="#algorithm">the algorithm</a>, with its place in the final list:</p>
    <ol>${rules.map((rule) => html`<li value=${rule.number}>${marked(rule.text)}</li>`)}</ol>
  </div>`;
}
