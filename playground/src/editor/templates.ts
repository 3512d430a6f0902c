// Templates for new scenarios. Each runs unchanged, and marks the words that a user is most likely
// to edit first.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import { overlaid } from "../ui/drawer";
import { icon } from "../ui/icons";
import type { EditorApp } from "./scenario-panel";

export interface Template {
  name: string;
  summary: string;
  text: string;
  /** The words that are selected when the template opens. */
  first: string;
}

const template = (
  name: string,
  summary: string,
  first: string,
  ...lines: string[]
): Template => ({
  name,
  summary,
  first,
  text: `${lines.join("\n")}\n`,
});

export const templates: Template[] = [
  template(
    "Minimal",
    "One server proposes one value.",
    "red",
    "protocol paxos",
    "servers S1 S2 S3",
    "S1 proposes red",
  ),
  template(
    "A search",
    "Try every order of events, within bounds.",
    "0..1",
    "title Can two values be chosen?",
    "protocol paxos",
    "proposers P1 P2",
    "acceptors A1 A2 A3",
    "explore numbers 0..1 values red blue",
    "expect safe chosen-once",
  ),
  template(
    "A hundred runs",
    "Repeat the same steps with different delays and losses.",
    "10%",
    "title Is a value chosen when messages are lost?",
    "protocol paxos",
    "proposers P1 P2",
    "acceptors A1 A2 A3",
    "network delay 1ms..20ms loss 10%",
    "each seed in 1..100",
    "P1 proposes red",
    "after 5ms P2 proposes blue",
    "until 5s",
    "expect in at least 90 runs decides 10",
    "measure rounds",
  ),
];

/** The button that opens the list of templates. */
export function newButton(app: EditorApp): TemplateResult {
  return html`<button class="act"
    @click=${() => app.store.set({ showsTemplates: true })}>New</button>`;
}

/** Opens a template in the editor. */
function begin(app: EditorApp, template: Template): void {
  if (overlaid()) app.openDrawer(false);
  app.openText(template.text);
  app.editor.select(template);
  app.store.set({ tab: "text", editing: true, reading: false });
}

/** The dialog that lists the templates. The browser traps the focus in it and restores it later. */
export function newSheet(app: EditorApp): TemplateResult | typeof nothing {
  if (!app.store.state.showsTemplates) return nothing;
  const close = (): void => app.store.set({ showsTemplates: false });
  return html`<dialog
    class="begin"
    aria-labelledby="begin-title"
    ${ref((e) => {
      if (e instanceof HTMLDialogElement && !e.open) queueMicrotask(() => e.showModal());
    })}
    @close=${close}
    @keydown=${(e: KeyboardEvent) => e.stopPropagation()}
    @click=${(e: MouseEvent) => e.target === e.currentTarget && close()}
  >
    <h2 id="begin-title">
      New scenario<button class="ghost square right" aria-label="Close" @click=${close}>
        ${icon("close")}
      </button>
    </h2>
    <ul>
      ${templates.map(
        (t) =>
          html`<li>
            <button
              @click=${() => {
                close();
                begin(app, t);
              }}
            >
              <b>${t.name}</b><small>${t.summary}</small>
            </button>
          </li>`,
      )}
    </ul>
  </dialog>`;
}
