// One page of the course as a section of the article.

import { html, nothing, type TemplateResult } from "lit-html";
import { marked, paragraphs } from "../learn/markup";
import type { Answer, Page, Path, Rule } from "../state/course";
import { figure } from "./figure";
import type { Recording, Still } from "./record";

export interface Section {
  /** The fragment of the section's address. */
  name: string;
  title: string;
  body: TemplateResult;
}

export function lessonSection(path: Path, recording: Recording): Section {
  const { name, title, say, show } = recording.page;
  const lesson = `./#${path.name}.${name}`;
  const body = show?.includes("exercise")
    ? exercise(recording, lesson)
    : html`${paragraphs(say)} ${story(recording, lesson)}`;
  return { name, title, body };
}

/** An exercise has neither a result nor a conclusion until the reader has done it. */
function exercise({ page, opening }: Recording, lesson: string): TemplateResult {
  return html`<p>This section is <a href=${lesson}>an interactive exercise</a>, which checks each of
      your decisions. If you only want to read, skip to
      <a href="#algorithm">the whole algorithm</a>.</p>
    ${paragraphs(page.say)} ${figure(opening, lesson, "exercise")}`;
}

function story({ page, opening, move, result }: Recording, lesson: string): TemplateResult {
  const before = figure(opening, lesson, "opening");
  const after = html`${move ? html`<p class="move">Now ${move}</p>` : nothing}
    ${figure(result, lesson, "result")}
    <p class="goal">${marked(page.goal)}</p>
    ${paragraphs(page.so)} ${page.rules ? newRules(page.rules) : nothing}`;
  const question = questionOf(page);
  if (!question) return html`${before} ${after}`;
  const answers = page.question?.answers ?? [];
  const list = (kind: string, items: TemplateResult[]) =>
    items.length ? html`<ol class=${kind} type="A">${items}</ol>` : nothing;
  const options = answers.map((a) => html`<li>${marked(a.text)}</li>`);
  const verdicts = answers.map((a, i) => verdict(a, i, lesson));
  // The conclusion is folded too, because it would give the answer away.
  return html`${before}
    <div class="question"><p>${marked(question)}</p>${list("options", options)}</div>
    <details class="answer">
      <summary>The answer, and what follows from it</summary>
      ${page.question ? list("verdicts", verdicts) : solution(page, opening)} ${after}
    </details>`;
}

/** Returns the page's question, if it has one. A puzzle asks it at the start of its instruction. */
function questionOf(page: Page): string | undefined {
  if (page.question) return page.question.text;
  return page.show?.includes("puzzle") ? /^.*\?/s.exec(page.do)?.[0] : undefined;
}

/** A puzzle asks for the node on which its move acts. */
function solution({ deed }: Page, { cluster }: Still): TemplateResult {
  const node = cluster.nodes.find(({ name }) => deed.split(" ").includes(name));
  return html`<p>The answer is <strong>${node!.name}</strong>.</p>`;
}

function verdict(answer: Answer, index: number, lesson: string): TemplateResult {
  const watch = html`<a class="watch" href=${lesson} data-start=${index}>Watch that happen</a>`;
  return html`<li class=${answer.right ? "right" : "wrong"}>
    <i>${marked(answer.text)}</i> <strong>${answer.right ? "Right." : "No."}</strong>
    ${marked(answer.because)} ${answer.run ? watch : nothing}
  </li>`;
}

function newRules(rules: Rule[]): TemplateResult {
  return html`<div class="rules">
    <p>New in <a href="#algorithm">the algorithm</a>, with its place in the final list:</p>
    <ol>${rules.map((rule) => html`<li value=${rule.number}>${marked(rule.text)}</li>`)}</ol>
  </div>`;
}
