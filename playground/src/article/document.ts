// Writes the main course as one static page. The bundler runs this module in Node.

import { html, type TemplateResult } from "lit-html";
import type { Path } from "../state/course";
import { closingSections } from "./ending";
import { opening } from "./opening";
import { Recorder } from "./record";
import { lessonSection, type Section } from "./section";
import { serialize } from "./serialize";
import { SymbolKey } from "./symbols";

/** Returns the article. `program` is synod.wasm, and `index` is the page's index.html. */
export async function writeArticle(
  program: BufferSource,
  [course, ...optional]: [Path, ...Path[]],
  index: string,
): Promise<string> {
  const recorder = new Recorder(await WebAssembly.compile(program));
  const key = new SymbolKey();
  const introduction = await opening(recorder, key);
  const sections: Section[] = [];
  for (const page of course.pages)
    sections.push(lessonSection(course, await recorder.record(page), key));
  sections.push(...closingSections(course, optional));
  const policy = /"Content-Security-Policy" content="(.*?)"/.exec(index)?.[1];
  if (!policy) throw new Error("index.html has no Content Security Policy to copy");
  return serialize(html`<!doctype html>
    <html lang="en">${head(course, policy)}${body(course, introduction, sections)}</html>`);
}

function head({ title, about }: Path, policy: string): TemplateResult {
  // The script is not deferred, because it applies the saved theme before anything is drawn.
  return html`<head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta http-equiv="Content-Security-Policy" content=${policy}>
    <meta name="color-scheme" content="light dark">
    <meta name="referrer" content="no-referrer">
    <meta name="description" content=${about}>
    <meta property="og:type" content="article">
    <meta property="og:title" content=${title}>
    <meta property="og:description" content=${about}>
    <title>${title} · Synod</title>
    <link rel="icon" href="icon.svg" type="image/svg+xml">
    <link rel="stylesheet" href="article.css">
    <script src="article.js"></script>
  </head>`;
}

function body(course: Path, introduction: TemplateResult, sections: Section[]): TemplateResult {
  return html`<body>
    <header>
      <a class="mark" href="./"><img src="icon.svg" alt="" width="22" height="22">Synod</a>
      <a href="./#play">Play</a> <a href="./#learn">Learn</a> <a href="./#new">New run</a>
      <a class="wide" href="./#break">Break a rule</a> <a class="wide" href="./#library">Library</a>
      <button id="theme" aria-label="Switch theme">Theme</button>
    </header>
    <main>
      <h1>${course.title}</h1>
      ${introduction}
      <nav aria-labelledby="contents">
        <h2 id="contents">Contents</h2>
        <ol>${sections.map((s) => html`<li><a href="#${s.name}">${s.title}</a></li>`)}</ol>
      </nav>
      ${sections.map(
        (s) => html`<section id=${s.name}>
          <h2><a href="#${s.name}">${s.title}</a></h2>
          ${s.body}
        </section>`,
      )}
    </main>
  </body>`;
}
