// Records Play's first frame when the page is built. The bundler runs this module in Node, with the
// same core and the same LiveRun as the page, so the frame is the one that the page would compute.

import type { Core } from "../engine/core";
import { Instance } from "../engine/instance";
import { type LiveOperations, liveOperations } from "../engine/live";
import { useParser } from "../engine/statements";
import { LiveRun } from "./live-run";

/** Returns the first frame of a new cluster as JSON. `program` is the content of synod.wasm. */
export async function recordOpening(program: BufferSource): Promise<string> {
  const instance = await Instance.start(await WebAssembly.compile(program));
  useParser(instance);
  const live = async (name: keyof LiveOperations, ...args: unknown[]): Promise<unknown> =>
    Reflect.apply(liveOperations[name], undefined, [instance, ...args]);
  // Opening a short run needs nothing else from a core.
  const run = new LiveRun({ live } as unknown as Core);
  await run.open();
  return JSON.stringify(run.frame);
}
