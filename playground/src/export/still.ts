// Draws a picture and its caption on a canvas, for a PNG or for one frame of a clip.

import type { Size } from "../cluster/geometry";
import { inks } from "../diagram/theme";
import { wrap } from "./wrap";

/** The text below a picture: a sentence, and optionally more detail in smaller type. */
export interface Caption {
  sentence: string;
  detail?: string;
}

/** The usual height of the caption below the picture. */
export const CAPTION = 96;
const MARGIN = 20;
/** The space above and below a caption, together. */
const PADDING = 12;

type Context = CanvasRenderingContext2D;

/** Creates a canvas of a size in CSS pixels, with `scale` pixels for each of them. */
export function newCanvas({ width, height }: Size, scale: number): Context {
  const canvas = document.createElement("canvas");
  canvas.width = Math.round(width * scale);
  canvas.height = Math.round(height * scale);
  const c = canvas.getContext("2d", { willReadFrequently: true });
  if (!c) throw new Error("the browser cannot create an image of this size");
  c.scale(canvas.width / width, canvas.height / height);
  return c;
}

/** Returns the themes and the cluster view's rules from the page's styles, for use in an image. */
export function imageStyles(): string {
  const sheets = [...document.styleSheets, ...document.adoptedStyleSheets];
  // A sheet that a browser extension has added cannot be read.
  const own = sheets.filter(({ href }) => !href || href.startsWith(location.origin));
  const rules = own.flatMap((sheet) => [...sheet.cssRules].map((rule) => rule.cssText));
  return `${rules.filter((rule) => /:root|cluster-view|owner-/.test(rule)).join("")}
    :root { font-family: var(--sans); }
    .cluster-view { --paper: var(--card); }
    * { animation: none !important; }`;
}

/** Turns a cluster view into an image, in the page's current theme. */
export async function imageOf(
  view: Element,
  size: Size,
  styles: string,
): Promise<HTMLImageElement> {
  const theme = getComputedStyle(document.documentElement).colorScheme;
  const markup = (node: Node) => new XMLSerializer().serializeToString(node);
  const file = `<svg xmlns="http://www.w3.org/2000/svg" data-theme="${theme}"
    width="${size.width}" height="${size.height}">
    <style>${markup(new Text(styles))}</style>${markup(view)}</svg>`;
  // A value may contain control characters, which HTML allows but XML does not.
  const valid = file.replace(/[\p{Cc}\uFFFE\uFFFF]/gu, " ");
  const image = new Image();
  image.src = URL.createObjectURL(new Blob([valid], { type: "image/svg+xml" }));
  // Unlike decode(), the load event does not wait for the page to draw a frame.
  await new Promise((loaded, failed) => {
    image.onload = loaded;
    image.onerror = () => failed(new Error("the browser could not draw the cluster"));
  }).finally(() => URL.revokeObjectURL(image.src));
  return image;
}

/** One line of a caption. */
interface Line {
  text: string;
  font: string;
  colour: string;
  height: number;
}

/** Returns the height that a caption needs below a picture of the given width. */
export function captionHeight(caption: Caption, width: number): number {
  const lines = captionLines(newCanvas({ width: 1, height: 1 }, 1), caption, width);
  return Math.max(CAPTION, Math.ceil(heightOf(lines)) + PADDING);
}

/** Fills a canvas with a picture of the given size, and its caption in `space` pixels below it. */
export function drawStill(
  c: Context,
  picture: CanvasImageSource,
  size: Size,
  caption: Caption,
  space = CAPTION,
): void {
  const { width, height } = size;
  c.fillStyle = inks().paper;
  c.fillRect(0, 0, width, height + space);
  c.drawImage(picture, 0, 0, width, height);

  const lines = captionLines(c, caption, width);
  let y = height + Math.max(0, space - heightOf(lines)) / 2;
  c.textAlign = "center";
  c.textBaseline = "top";
  for (const line of lines) {
    c.font = line.font;
    c.fillStyle = line.colour;
    c.fillText(line.text, width / 2, y, width - 2 * MARGIN);
    y += line.height;
  }
}

/** Wraps a caption in the largest type that fits the usual height, or else in the smallest. */
function captionLines(c: Context, caption: Caption, width: number): Line[] {
  const { ink, muted } = inks();
  const style = getComputedStyle(document.documentElement);
  const paragraph = (text: string, pixels: number, family: string, colour: string): Line[] => {
    const font = `${pixels}px ${style.getPropertyValue(family)}`;
    c.font = font;
    const fits = (line: string) => c.measureText(line).width <= width - 2 * MARGIN;
    return wrap(text, fits).map((line) => ({ text: line, font, colour, height: pixels * 1.35 }));
  };
  const layouts = [22, 19, 16, 14, 12].map((pixels) => [
    ...paragraph(caption.sentence, pixels, "--serif", ink),
    ...paragraph(caption.detail ?? "", Math.min(15, pixels - 1), "--sans", muted),
  ]);
  return layouts.find((lines) => heightOf(lines) <= CAPTION - PADDING) ?? layouts.at(-1)!;
}

function heightOf(lines: Line[]): number {
  return lines.reduce((sum, { height }) => sum + height, 0);
}
