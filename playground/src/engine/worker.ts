// The worker owns the core: it fetches it, and has a host for each core that the page opens.

import { Hosts, type ToCore } from "./hosts";
import { load, PLAIN } from "./load";

// The page names its version with the address of this script, and the core is of the same.
const address = new URL(`synod.wasm${self.location.search}`, self.location.href).href;
const plain = self.location.hash === PLAIN;
let loading: Promise<WebAssembly.Module> | undefined = load(address, fetch, plain);
loading.catch(() => (loading = undefined));

// A timer that a timer sets waits for 4 ms, which is as long as a slice of a run takes. A message
// to oneself comes as soon as what the page has asked meanwhile is answered.
const { port1: here, port2: there } = new MessageChannel();
const turns: (() => void)[] = [];
here.onmessage = () => turns.shift()!();

const hosts = new Hosts(
  {
    module: () => (loading ??= load(address, fetch, plain)),
    next(turn) {
      turns.push(turn);
      there.postMessage(undefined);
    },
  },
  (message, moved = []) => (self as unknown as Worker).postMessage(message, moved),
);

self.addEventListener("message", (event: MessageEvent<ToCore>) => hosts.receive(event.data));
