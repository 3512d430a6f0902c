// Lets the keyboard and a finger reach the bands of a timeline, however many and narrow they are.

const BAND = "button.timeline-band";
/** How many pixels a click may miss a band by. */
const REACH = 14;

function bandsIn(part: Element): HTMLElement[] {
  return [...part.querySelectorAll<HTMLElement>(BAND)];
}

/** Returns the band that is horizontally closest to x, and of several the one on top. */
function nearest(bands: HTMLElement[], x: number): HTMLElement | undefined {
  return bands.reverse().sort((a, b) => distance(a, x) - distance(b, x))[0];
}

function distance(band: Element, x: number): number {
  const { left, right } = band.getBoundingClientRect();
  return Math.max(left - x, x - right, 0);
}

function leftOf(band: Element): number {
  return band.getBoundingClientRect().left;
}

/** Handles a click on a bar beside its bands. */
export function clickNearestBand(e: MouseEvent): void {
  if ((e.target as Element).matches(BAND)) return;
  const band = nearest(bandsIn(e.currentTarget as Element), e.clientX);
  if (band && distance(band, e.clientX) <= REACH) band.click();
}

/** Makes the band that has received the focus the timeline's only tab stop. */
export function moveTabStop(e: FocusEvent): void {
  for (const band of bandsIn(e.currentTarget as Element))
    band.tabIndex = band === e.target ? 0 : -1;
}

/** Handles the arrow keys, Home and End on a band. */
export function moveFocus(e: KeyboardEvent): void {
  if (e.altKey || e.ctrlKey || e.metaKey) return;
  const band = e.target as HTMLElement;
  const bars = [...(e.currentTarget as Element).querySelectorAll(".timeline-bar")];
  const rows = bars
    .map((bar) => bandsIn(bar).sort((a, b) => leftOf(a) - leftOf(b)))
    .filter((bands) => bands.length > 0);
  const row = rows.findIndex((bands) => bands.includes(band));
  const all = rows.flat();

  const targets: Record<string, () => HTMLElement | undefined> = {
    ArrowLeft: () => all[all.indexOf(band) - 1],
    ArrowRight: () => all[all.indexOf(band) + 1],
    ArrowUp: () => nearest(rows[row - 1] ?? [], leftOf(band)),
    ArrowDown: () => nearest(rows[row + 1] ?? [], leftOf(band)),
    Home: () => all[0],
    End: () => all.at(-1),
  };
  const target = targets[e.key];
  if (!target) return;
  e.preventDefault();
  target()?.focus();
}
