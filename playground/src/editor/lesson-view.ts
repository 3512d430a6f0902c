// The panel in which a teacher writes a lesson. It is a separate chunk, which `#write` loads.

import { html, nothing, render, type TemplateResult } from "lit-html";
import template from "../../lessons/template.md";
import type { App } from "../app";
import type { Fault } from "../engine/abi";
import { withCodeSpans } from "../panels/placeholder";
import { nameOf, save } from "../ui/download";
import { icon } from "../ui/icons";
import { adoptStyles } from "../ui/styles";
import { guide } from "./lesson-guide";
import { takeLesson } from "./lesson-handover";
import styles from "./lesson-view.css";
import { type Pane, Writer } from "./lesson-writer";

const narrow = matchMedia("(max-width: 1099px)");

let mounted: Writer | undefined;

/**
 * Opens the editor. `original` names a page of the course to copy, or is "shared" to copy the
 * lesson that came from a link. Otherwise the latest draft is opened.
 */
export async function openWriter(app: App, original: string): Promise<void> {
  const { lessons, store } = app;
  if (!store.state.writing) return; // the visitor has left while this code was loading
  mounted ??= mount(app);
  const writer = mounted;
  store.set({ drawer: false, showsPanels: false, staged: false, picture: undefined });
  const previous = writer.draft;
  const page = lessons.named(`#${original}`);
  const handedOver = takeLesson();
  if (handedOver !== undefined) writer.open(handedOver);
  else if (page) await writer.copy(page);
  else if (original === "shared" && lessons.custom) writer.open(lessons.custom.text);
  if (writer.draft === previous) writer.open(writer.drafts.last()?.text ?? template);
  writer.chapters = await app.session.core.reference();
}

function mount(app: App): Writer {
  adoptStyles(styles);
  const writer = new Writer(app);
  const panel = document.createElement("section");
  panel.id = "writer";
  panel.setAttribute("aria-label", "Lesson editor");
  document.getElementById("stage")!.before(panel);
  const draw = (): void => {
    const { writing, staged, drawer } = app.store.state;
    const shown = writing && !staged;
    document.body.classList.toggle("writing", shown);
    document.body.classList.toggle("no-preview", shown && !writer.previewed);
    document.body.dataset.pane = writer.pane;
    panel.inert = drawer;
    // Without the preview beside it, the editor is the page's main content.
    const alone = !writer.previewed || (narrow.matches && writer.pane !== "preview");
    panel.setAttribute("role", alone ? "main" : "region");
    if (shown) render(view(writer, alone), panel);
  };
  app.store.onFrame(draw);
  narrow.addEventListener("change", draw);
  // Everywhere else, a dropped file is opened as a scenario.
  const onDrop = (e: DragEvent): void => {
    const file = e.dataTransfer?.files[0];
    if (!file || !app.store.state.writing) return;
    e.preventDefault();
    e.stopPropagation();
    document.body.classList.remove("dropping");
    void writer.openFile(file);
  };
  addEventListener("drop", onDrop, true);
  draw();
  return writer;
}

function view(writer: Writer, alone: boolean): TemplateResult {
  const pane = (name: Pane, title: string) =>
    html`<button value=${name} aria-pressed=${writer.pane === name}
      @click=${() => writer.showPane(name)}>${title}</button>`;
  return html`<div class="writer-head">
      <h2 aria-level=${alone ? 1 : 2}>Write a lesson</h2>
      <div class="panes" role="group" aria-label="View">
        ${pane("text", "Text")} ${pane("preview", "Preview")} ${pane("guide", "How to write")}
      </div>
    </div>
    <div class="writer-tools">
      ${starters(writer)} ${draftList(writer)}
      <button class="jump" @click=${() => chooseFile(writer)}>Open file</button>
      <button class="jump" @click=${() => saveFile(writer)}>Save file</button>
      <button class="jump" @click=${() => remove(writer)}>Delete</button>
    </div>
    ${writer.editorElement}
    ${writer.pane === "guide" ? guide(writer.app, writer.chapters) : nothing}
    ${checks(writer)}`;
}

/** Returns the chosen value of a menu, and makes the menu show its title again. */
function take(e: Event): string {
  const select = e.target as HTMLSelectElement;
  const { value } = select;
  select.value = "";
  return value;
}

function starters(writer: Writer): TemplateResult {
  const { lessons } = writer.app;
  const start = (e: Event): void => {
    const page = lessons.named(take(e));
    if (page) void writer.copy(page);
    else writer.open(template);
  };
  return html`<select aria-label="New lesson from" @change=${start}>
    <option value="" hidden>New from…</option>
    <option value="template">The template</option>
    ${lessons.paths.map(
      ({ name, title, pages }) => html`<optgroup label=${title}>
        ${pages.map((page) => html`<option value="#${name}.${page.name}">${page.title}</option>`)}
      </optgroup>`,
    )}
  </select>`;
}

function draftList(writer: Writer): TemplateResult {
  const all = writer.drafts.list();
  const open = (e: Event): void => {
    const id = take(e);
    // Read the drafts again, because another tab may have changed them.
    const draft = writer.drafts.list().find((d) => d.id === id);
    if (draft) writer.open(draft.text);
  };
  return html`<select aria-label="Your drafts" @change=${open}>
    <option value="" hidden>Drafts (${all.length})</option>
    ${all.map(
      ({ id, text }, i) => html`<option value=${id}>
        ${i + 1}. ${titleOf(text)}${id === writer.draft.id ? " (open)" : ""}
      </option>`,
    )}
  </select>`;
}

function titleOf(text: string): string {
  return /^##?[^\S\n]+(.{1,80})/m.exec(text)?.[1] ?? "Untitled lesson";
}

function chooseFile(writer: Writer): void {
  const input = document.createElement("input");
  input.type = "file";
  input.onchange = () => input.files?.[0] && void writer.openFile(input.files[0]);
  input.click();
}

function saveFile({ draft }: Writer): void {
  save(new Blob([draft.text], { type: "text/markdown" }), `${nameOf(titleOf(draft.text))}.md`);
}

function remove(writer: Writer): void {
  const { draft, drafts } = writer;
  if (!confirm(`Delete the draft “${titleOf(draft.text)}”? Links that you sent keep working.`))
    return;
  drafts.remove(draft);
  writer.open(drafts.last()?.text ?? template);
}

function checks(writer: Writer): TemplateResult {
  const { app, result, drafts } = writer;
  const problem = (kind: string) => (p: Fault) =>
    html`<li class=${kind}>
      <button class="jump" @click=${() => writer.goTo(p.line)}>Line ${p.line}</button>
      ${kind === "warning" ? "Warning: " : ""}${withCodeSpans(p.text)}
    </li>`;
  const kept = drafts.allSaved
    ? html`<small>Your draft is saved in this browser.</small>`
    : html`<small class="bad">This browser cannot store your draft. Use “Save file”.</small>`;
  return html`<div class="writer-checks">
    <ul>${result?.errors.map(problem("error"))}${result?.warnings.map(problem("warning"))}</ul>
    <p role="status">${summary(writer)}${kept}</p>
    ${sendButton(app)}
  </div>`;
}

function sendButton(app: App): TemplateResult {
  // A standalone page has no link, unless it was given a public URL.
  const hasLink = app.address.base !== "";
  const send = (): void => (hasLink ? app.copyLink() : app.savePage());
  return html`<button class="solid" ?disabled=${!app.store.state.short} @click=${send}>
    ${icon(hasLink ? "link" : "share")}${hasLink ? "Copy link" : "Save a web page"} for students
  </button>`;
}

function summary({ result, previewed }: Writer): TemplateResult {
  if (!result) return html`<b>Checking…</b>`;
  const { errors, warnings, path } = result;
  if (errors.length) {
    const stale = previewed ? "The preview is out of date." : "There is no preview yet.";
    return html`<b class="bad">${errors.length} ${errors.length > 1 ? "errors" : "error"}.</b>
      ${path ? "" : stale}`;
  }
  return html`<b class="passed">${warnings.length ? "No errors." : "All checks pass."}</b>`;
}
