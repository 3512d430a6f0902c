// The sections that follow the course: the algorithm, the code, the other paths and the sources.

import { html, type TemplateResult } from "lit-html";
import { marked } from "../learn/markup";
import { rulesInCode } from "../learn/rules-in-code";
import type { Path } from "../state/course";
import type { Section } from "./section";

export function closingSections(course: Path, optional: Path[]): Section[] {
  return [
    { name: "algorithm", title: "The whole algorithm", body: algorithm(course) },
    { name: "code", title: "From the rules to the production code", body: code() },
    { name: "paths", title: "Where to go next", body: paths(optional) },
    { name: "sources", title: "Sources", body: sources() },
    { name: "new-run", title: "Ask your own question", body: newRun() },
  ];
}

function algorithm(course: Path): TemplateResult {
  const rules = course.pages
    .flatMap((page) => (page.rules ?? []).map((rule) => ({ ...rule, page })))
    .sort((a, b) => a.number - b.number);
  return html`<p>These rules choose one value. An acceptor writes each promise and each vote to its
      disk before it replies.</p>
    <div class="rules"><ol>${rules.map(
      ({ text, page }) => html`<li>${marked(text)}
        <a class="why" href="#${page.name}" aria-label="Why? ${page.title}">Why?</a></li>`,
    )}</ol></div>`;
}

function code(): TemplateResult {
  // The bundler replaces the comment if it knows where the source and the manual are published.
  return html`<p>Synod's source is the Go module <code>github.com/synodlab/synod</code>. Each
      rule has its functions in <code>core/paxos</code>, the package that real nodes run.</p>
    <div class="in-code">${rulesInCode()}</div>
    <p>To start three real nodes on your computer, run <code>make play</code> in a copy of the
      source. It builds the program, and runs <code>synod play</code>.</p>
    <!--site links-->`;
}

function paths(optional: Path[]): TemplateResult {
  return html`<p>You can <a href="./#play">break a running cluster</a> in Play, or take one of the
      optional paths:</p>
    <ul>${optional.map(
      ({ name, title, about }) => html`<li><a href="./#${name}">${title}</a>. ${about}</li>`,
    )}</ul>`;
}

function sources(): TemplateResult {
  return html`<p>Paxos is the work of Leslie Lamport. This course builds on five introductions to
      it, whose examples you can run in <a href="./#library">Synod's library</a>:</p>
    <ul>
      <li>Hein Meling, <cite>Paxos Explained</cite>, slides for OPODIS 2013.</li>
      <li>Brad Karp, <cite>Paxos: Agreement for Replicated State Machines</cite>, a lecture at UCL,
        2011.</li>
      <li>Ziliang Lin, <cite>Paxos consensus for beginners</cite>, 2020.</li>
      <li>Thomas Marshall, slides on Lamport's <cite>Paxos Made Simple</cite>.</li>
      <li><cite>Fault-Tolerance &amp; Paxos</cite>, a chapter of Roger Wattenhofer's lecture notes
        at ETH Zurich.</li>
    </ul>`;
}

function newRun(): TemplateResult {
  return html`<p>What if there are five acceptors, the quorums are smaller, or a rule is missing?
      Build that run message by message, or let a search find out whether it can go wrong. Then send
      the answer as a link.</p>
    <p><a class="next" href="./#new">Start a new run</a></p>`;
}
