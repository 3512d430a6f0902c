// Opens the scenarios, lessons, traces and saved pages that the user drops on the page or picks in
// a dialog.

import type { App } from "../app";
import { savedLink } from "../export/saved-page";
import { readText } from "../ui/text-file";
import { editLesson } from "./lesson-handover";

/** A larger file would not fit into the memory of a tab. */
const MAX_BYTES = 256 << 20;
/** How many characters at the start of a file are examined to detect its type. */
const SNIFF_LENGTH = 4096;
/**
 * The event kind with which a recording begins if it starts mid-run. Such an event holds a
 * replica's whole state.
 */
const RESUME = 19;
/** The kind of the event that names the Synod version that made a recording. */
const ORIGIN = 25;

/** Opens files that are dropped anywhere on the page, and links that are pasted there. */
export function listenDrops(app: App): void {
  const over = (e: DragEvent, is: boolean): void => {
    if (!e.dataTransfer?.types.includes("Files")) return;
    e.preventDefault();
    document.body.classList.toggle("dropping", is);
  };
  document.addEventListener("dragover", (e) => over(e, true));
  document.addEventListener("dragleave", (e) => e.relatedTarget ?? over(e, false));
  document.addEventListener("drop", (e) => {
    over(e, false);
    const file = e.dataTransfer?.files[0];
    if (file) void openFile(app, file);
  });
  const onPaste = (e: ClipboardEvent): void => {
    // A link that is pasted into the editor or a form field is just text, so do not open it.
    if (e.target instanceof Element && e.target.closest("input, textarea, [contenteditable]"))
      return;
    const fragment = fragmentIn(e.clipboardData?.getData("text/plain") ?? "");
    if (!fragment) return;
    e.preventDefault();
    location.hash = fragment;
  };
  document.addEventListener("paste", onPaste);
}

/**
 * If a text consists of a single link (see playground/links), returns its fragment; otherwise "".
 */
export function fragmentIn(text: string): string {
  const word = text.trim().replace(/^\[!\[.*\]\((\S+)\)$/, "$1");
  if (/\s/.test(word)) return "";
  const at = word.includes("#") ? word.indexOf("#") + 1 : /^\S*\/[rd]\//.exec(word)?.[0].length;
  if (!at) return "";
  const fragment = word.slice(at).replace(/\.(svg|png)$/, "");
  const named = /^([A-Z]-?\d+(&.*)?|[a-z]+\.[a-z\d-]+)$/.test(fragment);
  return /^[stl]=\d+\./.test(fragment) || named ? `#${fragment}` : "";
}

/** Opens a file dialog, and then the chosen file. */
export function chooseFile(app: App): void {
  const input = document.createElement("input");
  input.type = "file";
  input.onchange = () => input.files?.[0] && void openFile(app, input.files[0]);
  input.click();
}

export async function openFile(app: App, file: File): Promise<void> {
  try {
    if (file.size > MAX_BYTES) throw new Error("it is larger than 256 MB");
    const saved = await savedLink(file);
    // The answers to one exercise look alike, so only the name shows that another has opened.
    const announce = () => app.session.toast(`Opened ${file.name}.`);
    if (saved) {
      await followLink(app, saved);
      // A warning about the link matters more than the file's name.
      if (!app.store.state.toast) announce();
      return;
    }
    const bytes = new Uint8Array(await file.arrayBuffer());
    if (isRecording(bytes)) return await app.openTrace(bytes, file.name);
    const text = await readText(file);
    if (isTrace(text)) return await app.openTrace(text, file.name);
    if (fragmentIn(text)) return await followLink(app, fragmentIn(text));
    // A lesson contains scenarios, each in such a block.
    if (text.includes("```run")) editLesson(text);
    else if (isScenario(text)) app.openText(text);
    else throw new Error("it has neither a protocol line nor trace events");
    announce();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    app.session.toast(`${file.name} cannot be opened: ${reason}.`, 10_000);
  }
}

/** Opens the link that a file holds. By the time it returns, any earlier toast is dismissed. */
export async function followLink(app: App, fragment: string): Promise<void> {
  // The address does not show a learner's moves or a large trace, so it may be this link already.
  if (location.hash === fragment) {
    app.session.dismissToast();
    return await app.address.open();
  }

  location.hash = fragment;
  await new Promise((resolve) => addEventListener("hashchange", resolve, { once: true }));
}

/**
 * Whether a file is a recording of a node's inputs. The first event of a recording either names the
 * version that made it or starts a replica. The function checks that event's kind, and that its
 * length is plausible.
 */
function isRecording(bytes: Uint8Array): boolean {
  if (bytes.length < 80 || ![1, 18, RESUME, ORIGIN].includes(bytes[0] ?? 0)) return false;
  const size = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1, true);
  if (bytes[0] === ORIGIN) return size >= 8 && size < 512;
  return size > 60 && size < (bytes[0] === RESUME ? bytes.length : 1 << 16);
}

/** Whether a text is a trace, which has one JSON object per line. */
export function isTrace(text: string): boolean {
  return /^\s*\{/.test(text) && /"(kind|status)"\s*:/.test(text.slice(0, SNIFF_LENGTH));
}

/** Whether a text looks like a scenario. It may still have errors, which the page then lists. */
export function isScenario(text: string): boolean {
  return /^\s*protocol\b/m.test(text) || /#?\bs=\d+\./.test(text);
}
