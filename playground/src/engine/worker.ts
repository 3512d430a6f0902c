// The worker's entry point. It loads synod.wasm and runs a Host for each core that the page
// opens.

import { Hosts, type ToCore } from "./hosts";
import { load, UNCOMPRESSED } from "./load";
import { unpackFile } from "./packed-file";

/** A standalone page sends the core as its first message, because there is no server. */
let packedCore: string | undefined;

async function loadCore(): Promise<WebAssembly.Module> {
  if (packedCore) return WebAssembly.compile(await unpackFile(packedCore).arrayBuffer());
  // This script's URL has the page's version as its query. Fetch the same version of the core.
  const address = new URL(`synod.wasm${self.location.search}`, self.location.href).href;
  return load(address, fetch, self.location.hash === UNCOMPRESSED);
}

let loading = self.location.protocol === "blob:" ? undefined : loadCore();
loading?.catch(() => (loading = undefined));

// Browsers delay nested timers by 4 ms, which is about as long as a slice of a run. A message that
// the worker posts to itself arrives as soon as the pending requests are answered.
const { port1: here, port2: there } = new MessageChannel();
const turns: (() => void)[] = [];
here.onmessage = () => turns.shift()!();

const hosts = new Hosts(
  {
    module: () => (loading ??= loadCore()),
    next(turn) {
      turns.push(turn);
      there.postMessage(undefined);
    },
  },
  (message, moved = []) => (self as unknown as Worker).postMessage(message, moved),
);

self.addEventListener("message", ({ data }: MessageEvent<ToCore | string>) => {
  if (typeof data === "string") packedCore = data;
  else hosts.receive(data);
});
