// The explanation of the lesson format that the lesson editor shows.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Chapter } from "../engine/abi";
import { withCodeSpans } from "../panels/placeholder";

/** A piece of syntax and its meaning. */
type Term = [string, string];

const PARAGRAPHS: Term[] = [
  ["# Title", "Names the whole lesson. It is optional, and goes in the first line."],
  ["## Title", "Begins a page. Add more headings for more pages."],
  ["Plain text", "Introduces the page. Use **asterisks** for bold, and backticks for code."],
  ["- or 1.", "Begins an item of a list, in the introduction or the conclusion."],
  ["Predict:", "Asks what will happen. The answer is revealed after the run."],
  ["Choose:", "Asks for a decision. Each answer is explained at once."],
  ["Right: Wrong:", "Gives an answer. Continue with `Because:` and an explanation."],
  ["Do:", "Gives the purpose of the `move` block. The page itself says what to click."],
  ["Goal:", "Says what has happened, once every `expect` line holds."],
  ["So:", "Draws the conclusion. Further paragraphs continue it."],
  ["Rows:", "Lists the state beside each node, as in `promised {promised}, ballot {n}`."],
  ["Hidden:", "Lists the nodes whose state is concealed until the question is answered."],
  ["Show:", "Adds the panels `ballots` and `algorithm` below the picture."],
];

const BLOCKS: Term[] = [
  ["```run", "The simulation: a protocol, its nodes, and what happens to them."],
  [
    "```move",
    "The one action that you ask for: `crash Oslo`, `restart Oslo`, `pause Oslo`, " +
      "`lose accept Ann -> Rome` (Drop), or `deliver accept Ann -> Rome` (Deliver now).",
  ],
  [
    "```watch",
    "Follows a wrong answer, and plays its consequence. Its lines replace everything after " +
      "`open here`, so it needs its own `note` and `expect`.",
  ],
  [
    "```algorithm",
    "Numbered rules, and the events that highlight them: `1. Ask everyone. [send prepare]`.",
  ],
];

const RUN: Term[] = [
  ["open here", "The moment that the student sees first, and at which the move is made."],
  ['note "…"', "A caption. Put one right after `open here`, and one where playback should stop."],
  [
    "expect …",
    "A fact about the end, such as `expect chosen bonus` or `expect Oslo is down`. " +
      "State every fact that your conclusion relies on.",
  ],
];

export function guide(app: App, chapters: Chapter[]): TemplateResult {
  return html`<div class="writer-guide" tabindex="0" role="region" aria-label="How to write">
    <h2 class="hidden">How to write</h2>
    <p>
      A page has some text, a simulated run, and a question, a move, or both. The quickest start is
      to pick a similar page under <b>New from…</b> and change it.
    </p>
    <h3>Paragraphs</h3>
    ${terms(PARAGRAPHS)}
    <h3>Blocks</h3>
    <p>A block ends with a line of three backticks. Inside it, Ctrl+Space suggests words.</p>
    ${terms(BLOCKS)}
    <h3>Lines that every run needs</h3>
    ${terms(RUN)} ${names(app)}
    <h3>Checks</h3>
    <p>
      While you type, each page runs with your move, without it, and with every other move. The
      goal must be met with your move, and not without it. You get a warning if another move meets
      the goal but ends differently. A lesson can have 40 pages and 64 KiB of text.
    </p>
    <h3>Sending and presenting</h3>
    <p>
      The link contains the whole lesson, including its answers. Nothing is uploaded, and you do
      not see what students answer. After an edit, send a new link. The buttons at the top right
      present the lesson, and give you the code to embed it in your own site.
    </p>
    <h3>Everything that a run can say</h3>
    ${chapters.map(
      ({ title, examples, lists }) => html`<details>
        <summary>${title}</summary>
        ${terms(examples)}
        ${lists.map(([what, ...words]) => html`<p><b>${what}</b> ${words.join(" ")}</p>`)}
      </details>`,
    )}
  </div>`;
}

/** Lists the names that the previewed protocol defines. */
function names(app: App): TemplateResult | typeof nothing {
  const { describe } = app.run.state;
  if (!describe) return nothing;
  const listed = (all: { name: string }[] = []) =>
    withCodeSpans(all.map(({ name }) => `\`${name}\``).join(", "));
  return html`<p>
    The protocol <code>${describe.protocol}</code> has the messages ${listed(describe.kinds)}, and
    the variables ${listed(describe.rows)}.
  </p>`;
}

function terms(all: Term[]): TemplateResult {
  return html`<dl>
    ${all.map(
      ([term, means]) => html`<dt><code>${term}</code></dt><dd>${withCodeSpans(means)}</dd>`,
    )}
  </dl>`;
}
