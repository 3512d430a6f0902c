// Finds the messages under the pointer or the focus. A dot, a button or a menu item names its
// messages in the attribute `data-sends`, by the events that sent them.

export function pointedMessages(): number[] {
  const controls = document.querySelectorAll("[data-sends]:is(:hover, :focus)");
  return [...controls].flatMap((e) => e.getAttribute("data-sends")!.split(" ").map(Number));
}

/** Calls `redraw` when the pointer or the focus enters or leaves such a control. */
export function listenPointing(redraw: () => void): void {
  for (const type of ["pointerover", "pointerout", "focusin", "focusout"])
    document.addEventListener(type, ({ target }) => {
      if (target instanceof Element && target.closest("[data-sends]")) redraw();
    });
}
