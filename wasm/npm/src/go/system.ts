// The WASI functions that a user's Go program needs. It has no files, arguments or environment.
//
// Unlike the core, it gets real random bytes and the real time. Fixed ones would hide a machine
// that depends on the order of a map, until one replica restarts.

const EBADF = 8;
const REALTIME_CLOCK = 0;
/** The position of the timeout in the first subscription, which Go always uses for its clock. */
const TIMEOUT_OFFSET = 24;
const MAX_RANDOM_BYTES = 65_536;

export function systemCalls(
  memory: () => ArrayBuffer,
  print: (text: string) => void,
): WebAssembly.ModuleImports {
  // A Worker's clock stands still while code runs, but Go's scheduler needs one that advances.
  let elapsedNs = 0n;
  const decoder = new TextDecoder();
  const view = () => new DataView(memory());
  const clear = (...addresses: number[]): number => {
    for (const address of addresses) view().setUint32(address, 0, true);
    return 0;
  };
  const calls: Record<string, (...args: never[]) => number> = {
    args_sizes_get: clear,
    environ_sizes_get: clear,
    sched_yield: () => 0,
    clock_time_get(clock: number, _precision: bigint, result: number) {
      elapsedNs += 1000n;
      const ns = clock === REALTIME_CLOCK ? BigInt(Date.now()) * 1_000_000n : elapsedNs;
      view().setBigUint64(result, ns, true);
      return 0;
    },
    poll_oneoff(subscriptions: number, _events: number, _count: number, result: number) {
      elapsedNs += view().getBigUint64(subscriptions + TIMEOUT_OFFSET, true);
      return clear(result);
    },
    random_get(address: number, size: number) {
      const bytes = new Uint8Array(memory(), address, size);
      for (let at = 0; at < size; at += MAX_RANDOM_BYTES)
        crypto.getRandomValues(bytes.subarray(at, at + MAX_RANDOM_BYTES));
      return 0;
    },
    fd_write(_fd: number, vectors: number, count: number, result: number) {
      let written = 0;
      for (let at = vectors; at < vectors + 8 * count; at += 8) {
        const [address, size] = [view().getUint32(at, true), view().getUint32(at + 4, true)];
        print(decoder.decode(new Uint8Array(memory(), address, size), { stream: true }));
        written += size;
      }
      view().setUint32(result, written, true);
      return 0;
    },
    proc_exit(code: number) {
      throw new Error(`the program exited with code ${code}`);
    },
  };
  return new Proxy(calls, { get: (_, name: string) => calls[name] ?? (() => EBADF) });
}
