// The keyboard shortcuts, and the help dialog that lists them.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import { turn } from "../learn/paths";
import type { ClusterApp } from "../live/cluster";
import { move, type Unit } from "../model/navigation";
import { overlaid } from "../ui/drawer";
import { icon } from "../ui/icons";
import { hasAnswerToSave, saveAnswer } from "./exercise-parts";
import { closeMenu } from "./menu";
import { enterStage, leaveStage, pressOnStage } from "./stage";
import { replayToRead } from "./trace-election";
import { backToTimeline, showsTimeline } from "./trace-timeline";

const list: [string[], string][] = [
  [["Space"], "Play or pause"],
  [["←", "→"], "Previous or next event"],
  [[",", "."], "Previous or next message delivery"],
  [["[", "]"], "Previous or next line of the scenario"],
  [["Shift", "←", "→"], "Previous or next event at the selected node"],
  [["Home", "End"], "First or last event"],
  [["+", "−"], "Faster or slower"],
  [["Ctrl Z", "Ctrl Y"], "Undo or redo"],
  [["Ctrl S"], "Save your answer to an exercise"],
  [["N", "B"], "Next or previous lesson page or library scenario"],
  [["P"], "Present in full screen; Esc exits"],
  [["Page ↑", "Page ↓"], "Step while presenting; a clicker sends these keys"],
  [["Ctrl wheel", "pinch"], "Zoom"],
  [["drag an arrowhead"], "Delay the message; on a touch screen, tap it first"],
  [["right click", "long press"], "Open the menu of a message, event or node"],
  [["M"], "Choose a message that has not arrived yet"],
  [["?"], "Show this list"],
];

export function listenKeys(app: App & Partial<ClusterApp>): void {
  document.addEventListener("keydown", (e) => {
    if (e.defaultPrevented || e.altKey) return;
    // The browser would save the page as it was sent, without the answer.
    if (isSaveKey(e) && hasAnswerToSave(app)) {
      e.preventDefault();
      if (!e.repeat) void saveAnswer(app);
      return;
    }
    // The overview of a real cluster has no playhead to move, and no scenario to edit.
    if (app.cluster?.showsOverview && e.key !== "Escape") return;
    if (e.key !== "Escape" && isForLibrary(app, e)) return typeIntoSearch(e);
    if (e.ctrlKey || e.metaKey) {
      if (!isTyping(e) && handleUndo(app, e)) e.preventDefault();
      return;
    }
    if (pressOnStage(app, e)) return e.preventDefault();
    if (e.key === "Escape" && handleEscape(app)) return e.preventDefault();
    // An open dialog closes itself on this key.
    const escapes = e.key === "Escape" && !document.querySelector("dialog[open]");
    if (escapes && app.cluster?.leaveElection()) return e.preventDefault();
    if (isTyping(e)) return;
    // A timeline and the replay of an election have no playhead for the other keys to move.
    if ((showsTimeline(app) || replayToRead(app)) && e.key !== "?") return;
    if (handleKey(app, e)) e.preventDefault();
  });
}

function isSaveKey(e: KeyboardEvent): boolean {
  // With a layout such as the Russian one, browsers go by the position of the key.
  const isS = e.key.toLowerCase() === "s" || (e.code === "KeyS" && /^[^ -~]$/u.test(e.key));
  return isS && (e.ctrlKey || e.metaKey) && !e.shiftKey;
}

/** Whether a key is meant for the library, and so is not a shortcut. */
function isForLibrary(app: App, e: KeyboardEvent): boolean {
  const { drawer, staged } = app.store.state;
  if (staged) return false;
  if (drawer && overlaid()) return true;
  // Beside the Workbench, the focus stays on the entry that was opened, whose run gets the keys.
  const isBrowsing = e.target instanceof Element && e.target.matches("#library :not(.entry)");
  return isBrowsing && isCharacter(e);
}

function isCharacter(e: KeyboardEvent): boolean {
  return /^\S$/u.test(e.key) && !e.ctrlKey && !e.metaKey;
}

/** Focuses the library's search box, so that the browser types the key's character there. */
function typeIntoSearch(e: KeyboardEvent): void {
  if (isCharacter(e) && !isTyping(e)) document.querySelector<HTMLElement>(".find input")?.focus();
}

/** Whether a key is meant for the focused field or control, and so is not a shortcut. */
function isTyping(e: KeyboardEvent): boolean {
  const target = e.composedPath()[0];
  if (!(target instanceof HTMLElement)) return false;
  if (target.isContentEditable || target.matches("textarea, select")) return true;
  if (target.matches("input[type=range]")) return e.key === "PageUp" || e.key === "PageDown";
  // These have no undo of their own, so Ctrl+Z undoes the change that they made to the scenario.
  if (target.matches("[type=checkbox], [type=radio]")) return !e.ctrlKey && !e.metaKey;
  if (target.matches("input")) return true;
  const presses = target.matches("button, a, summary, [role=button]");
  return presses && (e.key === " " || e.key === "Enter");
}

/** Ctrl+Z undoes an action or an edit; Ctrl+Shift+Z and Ctrl+Y redo it. */
function handleUndo(app: App, e: KeyboardEvent): boolean {
  const key = e.key.toLowerCase();
  if (key !== "z" && key !== "y") return false;
  void (key === "y" || e.shiftKey ? app.session.redo() : app.session.undo());
  return true;
}

function handleKey(app: App, e: KeyboardEvent): boolean {
  const { trace, position, selection } = app.run.state;
  const node =
    selection?.is === "node" ? selection.node : position > 0 ? trace.node(position - 1) : -1;
  const by = (way: 1 | -1, unit: Unit) =>
    app.go(move(trace, position, way, unit, node, app.run.steps));
  const keys: Record<string, () => void> = {
    " ": () => app.player.toggle(),
    ArrowRight: () => by(1, e.shiftKey ? "node" : "event"),
    ArrowLeft: () => by(-1, e.shiftKey ? "node" : "event"),
    ".": () => by(1, "message"),
    ",": () => by(-1, "message"),
    "]": () => by(1, "line"),
    "[": () => by(-1, "line"),
    Home: () => app.go(0),
    End: () => app.go(trace.count),
    "+": () => app.player.faster(1),
    "=": () => app.player.faster(1),
    "-": () => app.player.faster(-1),
    n: () => turn(app, 1),
    b: () => turn(app, -1),
    m: () => app.openMessageList(),
    "?": () => openHelp(app),
    p: () => enterStage(app),
    P: () => enterStage(app),
  };
  const act = keys[e.key];
  act?.();
  return act !== undefined;
}

function handleEscape(app: App): boolean {
  const { selection } = app.run.state;
  const { help, drawer } = app.store.state;
  if (closeMenu(app)) return true;
  if (app.store.state.drawsPartition) {
    app.store.set({ drawsPartition: false });
    return true;
  }
  if (help) closeHelp(app);
  else if (leaveStage(app)) return true;
  else if (!drawer && backToTimeline(app)) return true;
  else if (!drawer && !selection) return false;
  else if (drawer) app.openDrawer(false);
  else app.run.set({ selection: undefined });
  return true;
}

export function openHelp(app: App): void {
  app.store.set({ help: { from: document.activeElement } });
}

function closeHelp(app: App): void {
  const from = app.store.state.help?.from;
  app.store.set({ help: undefined });
  if (from instanceof HTMLElement) from.focus();
}

/** Moves the focus to the only button of a newly opened dialog. */
function focusDialog(sheet: HTMLElement): void {
  queueMicrotask(() => {
    if (!sheet.contains(document.activeElement)) sheet.querySelector("button")?.focus();
  });
}

export function helpSheet(app: App): TemplateResult | typeof nothing {
  if (!app.store.state.help) return nothing;
  const close = (): void => closeHelp(app);
  return html`<div class="veil dim" @click=${close}></div>
    <div
      class="sheet"
      role="dialog"
      aria-modal="true"
      aria-label="Keyboard and mouse"
      ${ref((e) => e && focusDialog(e as HTMLElement))}
      @keydown=${(e: KeyboardEvent) => e.key === "Tab" && e.preventDefault()}
    >
      <h2>
        Keyboard and mouse<button
          class="ghost square right"
          aria-label="Close"
          @click=${close}
        >
          ${icon("close")}
        </button>
      </h2>
      <dl>
        ${list.map(
          ([key, does]) =>
            html`<dt>${key.map((k) => html`<kbd>${k}</kbd> `)}</dt>
              <dd>${does}</dd>`,
        )}
      </dl>
      <p class="quiet">
        Solid marks show events that have happened; faint marks show events still to come. When
        you act on a message or a node, your action is added to the scenario and to its link.
      </p>
    </div>`;
}
