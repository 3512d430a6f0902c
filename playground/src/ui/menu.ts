// A pop-up menu that works by mouse, touch and keyboard.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import type { Menu } from "../state/store";

/** Renders a menu. `close` is called when it is dismissed, and before the chosen item's action. */
export function menuView(open: Omit<Menu, "from">, close: () => void): TemplateResult {
  const title = open.title();
  return html`<div
      class="veil"
      @pointerdown=${close}
      @contextmenu=${(e: Event) => e.preventDefault()}
    ></div>
    <div
      class="menu"
      role="menu"
      aria-label=${title}
      ${ref((e) => e && place(e as HTMLElement, open))}
      @keydown=${(e: KeyboardEvent) => onMenuKey(e, close)}
    >
      <p>${title}</p>
      ${open.items.map(
        ([text, act, send]) =>
          html`<button
            role="menuitem"
            data-sends=${send ?? nothing}
            @click=${() => {
              close();
              act();
            }}
          >
            ${text}
          </button>`,
      )}
    </div>`;
}

/** Puts the menu at the pointer, inside the window, and moves the focus into it. */
function place(element: HTMLElement, open: Pick<Menu, "x" | "y">): void {
  queueMicrotask(() => {
    const { offsetWidth: w, offsetHeight: h } = element;
    element.style.left = `${Math.max(8, Math.min(open.x, innerWidth - w - 8))}px`;
    element.style.top = `${Math.max(8, Math.min(open.y, innerHeight - h - 8))}px`;
    if (!element.contains(document.activeElement)) element.querySelector("button")?.focus();
  });
}

function onMenuKey(e: KeyboardEvent, close: () => void): void {
  const items = [...(e.currentTarget as HTMLElement).querySelectorAll("button")];
  const at = items.indexOf(document.activeElement as HTMLButtonElement);
  const by = e.key === "ArrowDown" ? 1 : e.key === "ArrowUp" ? -1 : 0;
  if (e.key === "Escape" || e.key === "Tab") close();
  else if (by) items[(at + by + items.length) % items.length]?.focus();
  else return;
  e.preventDefault();
  e.stopPropagation();
}
