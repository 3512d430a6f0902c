// Pixels, for chats: they show no SVG. card.go bounds what is drawn here, and so the memory.

import { initWasm, Resvg } from "@resvg/resvg-wasm";
import renderer from "@resvg/resvg-wasm/index_bg.wasm";
// As narrow as the layout expects, and it has the signs of the papers: ⊥, →, α.
import regular from "dejavu-fonts-ttf/ttf/DejaVuSansCondensed.ttf";

let started: Promise<void> | undefined;

export async function png(svg: string): Promise<Uint8Array<ArrayBuffer>> {
  started ??= initWasm(renderer);
  await started;
  const drawing = new Resvg(svg, {
    background: "white",
    font: { fontBuffers: [new Uint8Array(regular)], defaultFontSize: 11 },
  });
  // Both lie in the renderer's memory, where no collector looks.
  let image: ReturnType<typeof drawing.render> | undefined;
  try {
    image = drawing.render();
    return new Uint8Array(image.asPng());
  } finally {
    image?.free();
    drawing.free();
  }
}
