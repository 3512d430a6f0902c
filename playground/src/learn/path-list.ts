// The list of the course's paths, in the library and in a lesson's contents.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { addressOf } from "../engine/site";
import type { Path } from "../state/course";

/** Lists the paths (sequences of lesson pages) at the end of the library. */
export function pathList(app: App): TemplateResult | typeof nothing {
  const { lessons } = app;
  if (!lessons.paths.length) return nothing;
  return html`<ul class="paths" aria-label="Paths">
    ${pathGroups(app)}
    <li>
      <button class="entry" @click=${() => location.assign(addressOf("#write"))}>
        <b>+</b><span>Write your own lesson</span>
      </button>
    </li>
  </ul>`;
}

/** Renders list items for the course, which is the first path, and for the optional paths. */
export function pathGroups(app: App, except?: Path): unknown {
  const { paths } = app.lessons;
  const group = (title: string, all: Path[]) => {
    const items = all.filter((path) => path !== except).map((path) => pathItem(app, path));
    return items.length ? html`<li><h2>${title}</h2></li>${items}` : nothing;
  };
  return [group("The course", paths.slice(0, 1)), group("Optional paths", paths.slice(1))];
}

function pathItem(app: App, path: Path): TemplateResult {
  const { lessons } = app;
  const current = lessons.here?.path === path;
  return html`<li>
    <button
      class="entry"
      title=${path.about}
      aria-current=${current ? "page" : nothing}
      @click=${() => lessons.open(lessons.progress.next(path))}
    >
      <b>${lessons.progress.count(path)}/${path.pages.length}</b><span>${path.title}</span>
    </button>
  </li>`;
}
