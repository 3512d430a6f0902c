// The language reference beside the editor. It explains the line at the cursor and lists all other
// statements. Its text comes from the core, so it always matches the running version.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Chapter, Describe } from "../engine/abi";
import { FIRST_WORDS, INNER_WORDS } from "../engine/core.gen";
import { withCodeSpans } from "../panels/placeholder";
import type { Entry } from "../state/store";
import type { EditorApp } from "./scenario-panel";

type Node = Describe["nodes"][number];

/** It takes its space before its text has arrived, so that the editor does not shrink later. */
export function reference(app: EditorApp): TemplateResult {
  const { chapters, exampleIndex, searchText } = app.editor;
  const wanted = searchText.toLowerCase().split(/\s+/).filter(Boolean);
  const all = chapters.flatMap((c) => c.examples);
  const found = all.filter((x) =>
    wanted.every((w) => x.some((phrase) => phrase.toLowerCase().includes(w))),
  );
  const here = all[exampleIndex];
  return html`<section class="reference" aria-label="Language reference">
    ${here ? html`<div class="here">${statement(app, here, true)}</div>` : nothing}
    <input
      type="search"
      placeholder="Search the reference"
      aria-label="Search the reference"
      .value=${searchText}
      @input=${(e: Event) => app.editor.search((e.target as HTMLInputElement).value)}
    />
    ${
      wanted.length
        ? html`<p class="quiet" role="status">
              ${found.length ? `${found.length} found` : "Nothing matches."}
            </p>
            <ul>
              ${found.map((x) => html`<li>${statement(app, x, false)}</li>`)}
            </ul>`
        : chapters.map((c) => chapter(app, c))
    }
  </section>`;
}

function chapter(app: EditorApp, { title, examples, lists }: Chapter): TemplateResult {
  return html`<details>
    <summary>${title}</summary>
    <ul>
      ${examples.map((x) => html`<li>${statement(app, x, false)}</li>`)}
    </ul>
    ${lists.map(([what, ...words]) => html`<p><b>${what}</b> ${words.join(" ")}</p>`)}
  </details>`;
}

/** Shows an example statement as a button that inserts it into the scenario. */
function statement(
  app: EditorApp,
  [line, means]: [string, string],
  here: boolean,
): TemplateResult {
  const run = here ? runOf(app.store.state.library, line) : undefined;
  return html`<button
      class="insert"
      title="Insert this line into the scenario"
      @click=${() => app.editor.insert(withOwnNodes(line, app.run.state.describe?.nodes ?? []))}
    >
      <code>${line}</code><small>${withCodeSpans(means)}</small></button
    >${
      run
        ? html`<button class="jump" title=${run.title} @click=${() => app.openEntry(run)}>
            See an example in ${run.id}
          </button>`
        : nothing
    }`;
}

/**
 * Rewrites an example to use the nodes of the current scenario. If the scenario has no node with a
 * name in the example, that name is replaced. A client name such as C1 becomes one of the
 * scenario's clients, and any other name becomes another of its nodes.
 */
export function withOwnNodes(line: string, nodes: Node[]): string {
  const given = new Map<string, string>();
  const named: string[] = line.match(/\b[A-Z]\d\b/g) ?? [];
  const free = nodes.filter((n) => !named.includes(n.name));
  return line.replace(/\b[A-Z]\d\b/g, (name) => {
    if (given.has(name)) return given.get(name)!;
    const fits = (n: Node): boolean => n.roles.join().includes("client") === (name[0] === "C");
    const at = nodes.some((n) => n.name === name) ? -1 : free.findIndex(fits);
    given.set(name, at < 0 ? name : free.splice(at, 1)[0]!.name);
    return given.get(name)!;
  });
}

const runs = new Map<string, Entry | undefined>();

/** Returns the first library scenario that has a line with the same keywords as `line`. */
function runOf(library: Entry[], line: string): Entry | undefined {
  if (!runs.has(line)) {
    const words = line.split(/\s+/).filter((w) => FIRST_WORDS.has(w) || INNER_WORDS.has(w));
    const same = (other: string): boolean => {
      const phrase = other.split(/\s+/);
      return phrase[0] === line.split(" ")[0] || !FIRST_WORDS.has(line.split(" ")[0]!)
        ? words.every((w) => phrase.includes(w))
        : false;
    };
    const has = (e: Entry): boolean => e.text.split("\n").some(same);
    runs.set(line, words.length ? library.find(has) : undefined);
  }
  return runs.get(line);
}
