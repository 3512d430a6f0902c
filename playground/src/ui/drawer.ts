// Where the library lies: beside the page, or over it.

/** Whether the library covers the page: in a narrow window, and beside a page of a path. */
export function overlaid(): boolean {
  return innerWidth < 1100 || document.body.classList.contains("calm");
}

/** Moves the focus into the library when it covers the page, and back when it closes. */
export function focusDrawer(open: boolean): void {
  if (!overlaid()) return;
  const wanted = open ? ".drawer-close" : "#top button";
  requestAnimationFrame(() => document.querySelector<HTMLElement>(wanted)?.focus());
}
