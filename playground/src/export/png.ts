// Saves the picture that is on screen as a PNG, with its caption.

import type { Size } from "../cluster/geometry";
import { crc32 } from "../engine/link";
import { nameOf, save } from "../ui/download";
import { type Caption, captionHeight, drawStill, imageOf, imageStyles, newCanvas } from "./still";

/** Twice the size on screen is sharp enough for a slide. */
const SCALE = 2;

interface Picture extends Size {
  image: CanvasImageSource;
}

/** Returns the cluster view that is on screen. */
export async function clusterOnScreen(): Promise<Picture> {
  const view = document.querySelector(".cluster-view");
  if (!view) throw new Error("there is no picture on screen");
  const { width, height } = view.getBoundingClientRect();
  return { width, height, image: await imageOf(view, { width, height }, imageStyles()) };
}

/** A diagram that can be painted at any resolution. */
export interface Painting extends Size {
  paint(c: CanvasRenderingContext2D): void;
}

/** Paints diagrams one below the other. */
export function stacked(diagrams: Painting[]): Picture {
  if (!diagrams[0]) throw new Error("there is no picture on screen");
  const { width } = diagrams[0];
  const height = diagrams.reduce((sum, diagram) => sum + diagram.height, 0);
  const c = newCanvas({ width, height }, SCALE);
  for (const diagram of diagrams) {
    diagram.paint(c);
    c.translate(0, diagram.height);
  }
  return { width, height, image: c.canvas };
}

/** Saves a picture. The file is named after `title`, and records `link` as its source. */
export async function savePNG(
  picture: Picture,
  caption: Caption,
  title: string,
  link: string,
): Promise<void> {
  const space = captionHeight(caption, picture.width);
  const c = newCanvas({ width: picture.width, height: picture.height + space }, SCALE);
  drawStill(c, picture.image, picture, caption, space);
  const png = await new Promise<Blob | null>((done) => c.canvas.toBlob(done));
  if (!png) throw new Error("the image is too large for this browser");
  const bytes = withText(new Uint8Array(await png.arrayBuffer()), "Source", link);
  save(new Blob([bytes], { type: "image/png" }), `${nameOf(title)}.png`);
}

/** The offset at which a PNG's header chunk ends. Text chunks may be inserted there. */
const HEAD = 33;

/** Returns a copy of a PNG with a text chunk of the given name. */
function withText(png: Uint8Array, name: string, text: string): Uint8Array<ArrayBuffer> {
  if (!text) return new Uint8Array(png);
  const chunk = new TextEncoder().encode(`tEXt${name}\0${text}`);
  const all = new Uint8Array(png.length + chunk.length + 8);
  const view = new DataView(all.buffer);
  all.set(png.subarray(0, HEAD));
  view.setUint32(HEAD, chunk.length - 4);
  all.set(chunk, HEAD + 4);
  view.setUint32(HEAD + 4 + chunk.length, Number.parseInt(crc32(chunk), 16));
  all.set(png.subarray(HEAD), HEAD + 8 + chunk.length);
  return all;
}
