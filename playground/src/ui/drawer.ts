// Decides whether the library opens beside the page or on top of it.

/** Whether the library opens on top of the page, as in a narrow window, a lesson or the game. */
export function overlaid(): boolean {
  return innerWidth < 1100 || document.body.classList.contains("calm");
}

/** Moves the focus into the library when it opens, and back when it closes. */
export function focusDrawer(open: boolean): void {
  // On a phone, the library's button is inside a menu that has closed.
  const opener = innerWidth > 700 ? ".library-button" : ".screens > button";
  // On a touch screen, the search box would bring up a keyboard that hides the list.
  const first = matchMedia("(pointer: coarse)").matches ? ".drawer-close" : ".find input";
  const wanted = open ? first : opener;
  requestAnimationFrame(() => document.querySelector<HTMLElement>(wanted)?.focus());
}
