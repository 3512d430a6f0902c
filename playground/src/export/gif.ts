// Encodes frames as a looping GIF. All frames share one palette, so that colors do not flicker, and
// each frame stores only the pixels that have changed, which keeps the file small.

import { GIFEncoder, nearestColorIndex, type Palette, quantize } from "gifenc/dist/gifenc.esm.js";

const BITS = 7;
/** The index of a pixel that keeps its color from the frame before. */
const UNCHANGED = 0;
/** The disposal method that leaves a frame in place under the next one. */
const KEEP = 1;

export class Gif {
  private encoder = GIFEncoder();
  private colours: Palette;
  /** The index of each color that has occurred, by its 32-bit pixel. */
  private indexes = new Map<number, number>();
  private previous: Uint32Array | undefined;

  /** The palette is made from `samples`, which must all have the same size. */
  constructor(samples: ImageData[]) {
    const size = samples[0]!.data.length;
    const all = new Uint8Array(samples.length * size);
    for (const [i, { data }] of samples.entries()) all.set(data, i * size);
    this.colours = quantize(all, 2 ** BITS - 1);
  }

  /** Appends a frame that is shown for `delay` milliseconds. */
  add({ data, width, height }: ImageData, delay: number): void {
    const { previous } = this;
    const pixels = new Uint32Array(data.buffer);
    const indexes = new Uint8Array(pixels.length).fill(UNCHANGED);
    for (let i = 0; i < pixels.length; i++) {
      if (previous && pixels[i] === previous[i]) continue;
      const index = this.indexOf(pixels[i]!);
      if (!previous || index !== this.indexOf(previous[i]!)) indexes[i] = index;
    }
    this.encoder.writeFrame(indexes, width, height, {
      palette: previous ? undefined : [[0, 0, 0], ...this.colours],
      colorDepth: BITS,
      delay,
      transparent: previous !== undefined,
      transparentIndex: UNCHANGED,
      dispose: KEEP,
    });
    this.previous = pixels;
  }

  finish(): Blob {
    this.encoder.finish();
    return new Blob([this.encoder.bytes()], { type: "image/gif" });
  }

  private indexOf(pixel: number): number {
    let index = this.indexes.get(pixel);
    if (index === undefined) {
      const colour = [pixel & 255, (pixel >> 8) & 255, (pixel >> 16) & 255];
      index = 1 + nearestColorIndex(this.colours, colour);
      this.indexes.set(pixel, index);
    }
    return index;
  }
}
