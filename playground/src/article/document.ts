// Writes the main course as one static page. The bundler runs this module in Node.

import { html, type TemplateResult } from "lit-html";
import type { Path } from "../state/course";
import { closingSections } from "./ending";
import { Recorder } from "./record";
import { lessonSection, type Section } from "./section";
import { serialize } from "./serialize";

/** Returns the article. `program` is synod.wasm, and `index` is the page's index.html. */
export async function writeArticle(
  program: BufferSource,
  [course, ...optional]: [Path, ...Path[]],
  index: string,
): Promise<string> {
  const recorder = new Recorder(await WebAssembly.compile(program));
  const sections: Section[] = [];
  for (const page of course.pages)
    sections.push(lessonSection(course, await recorder.record(page)));
  sections.push(...closingSections(course, optional));
  const policy = /"Content-Security-Policy" content="(.*?)"/.exec(index)?.[1];
  if (!policy) throw new Error("index.html has no Content Security Policy to copy");
  return serialize(html`<!doctype html>
    <html lang="en">${head(course, policy)}${body(course, sections)}</html>`);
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

function body(course: Path, sections: Section[]): TemplateResult {
  return html`<body>
    <header>
      <a class="mark" href="./"><img src="icon.svg" alt="" width="22" height="22">Synod</a>
      <a href="./#play">Play</a> <a href="./#learn">Learn</a>
      <button id="theme">Switch theme</button>
    </header>
    <main>
      <h1>${course.title}</h1>
      <p class="lead">${course.about}</p>
      <p>Each section starts a new simulated run, and its figures are moments of that run. Circles
        are servers, boxes are clients, and the labels between them are messages in flight. A crown
        with a halo marks a leader, a red cross a lost message, and yellow a recent change. Where
        servers vote on a single value, rings mark the first majority that chose it.
        <span class="with-script">Touch a figure to run it,
        change it, and share the result.</span></p>
      <p>The runs come from Synod, a Paxos library with a simulator and a replicated key-value
        store. A figure that is marked <i>production core</i> runs the same Paxos code as that
        store's servers. A <i>teaching model</i> is separate code, whose rules we can break.</p>
      <p class="with-script">Questions keep their answers folded, so that you can think first.
        <label><input type="checkbox" id="unfold" autocomplete="off"> Show all answers</label></p>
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
