// What the article and the page agree on, when the article shows the page in a frame as a figure.

/**
 * The name of such a frame begins with this prefix. The rest says where the figure starts:
 * "opening", "result", "exercise", or the index of an answer. Unlike a part of the address, a name
 * cannot end up in a shared link.
 */
export const FRAME_PREFIX = "synod-figure:";

/** The events that the page dispatches on its frame. */
export const FIGURE_READY = "figure-ready";
export const FIGURE_CLOSED = "figure-closed";

/** Whether this page is a figure of the article. */
export function isFigure(): boolean {
  return window.name.startsWith(FRAME_PREFIX);
}
