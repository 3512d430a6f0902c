// The types of the parts of gifenc that the page uses. The package has none of its own.

declare module "gifenc/dist/gifenc.esm.js" {
  /** Colors as [red, green, blue]. */
  export type Palette = number[][];

  interface FrameOptions {
    /** The first frame's palette applies to all frames that have none. */
    palette: Palette | undefined;
    colorDepth: number;
    /** How long the frame is shown, in milliseconds. */
    delay: number;
    transparent: boolean;
    transparentIndex: number;
    dispose: number;
  }

  export function GIFEncoder(): {
    writeFrame(indexes: Uint8Array, width: number, height: number, options: FrameOptions): void;
    finish(): void;
    bytes(): Uint8Array<ArrayBuffer>;
  };
  export function quantize(rgba: Uint8Array, colours: number): Palette;
  export function nearestColorIndex(palette: Palette, colour: number[]): number;
}
