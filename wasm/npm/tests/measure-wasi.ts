// Runs a Go test program that was compiled for wasip1. Its clock shows CPU time, so that its
// benchmarks report CPU time too.

import { readFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { WASI } from "node:wasi";

// V8 starts with baseline code, which is about half as fast, and optimizes it in the background. On
// a busy machine that can outlast any warm-up, so use only the optimizing compiler.
setFlagsFromString("--no-liftoff");

const args = process.argv.slice(2);
const wasi = new WASI({ version: "preview1", args });

function cpuClock(_id: number, _precision: bigint, address: number): number {
  const { user, system } = process.cpuUsage();
  const { buffer } = instance.exports.memory as WebAssembly.Memory;
  new DataView(buffer).setBigUint64(address, BigInt(user + system) * 1000n, true);
  return 0;
}

const { instance } = await WebAssembly.instantiate(readFileSync(args[0]!), {
  wasi_snapshot_preview1: { ...wasi.wasiImport, clock_time_get: cpuClock },
});
process.exitCode = wasi.start(instance);
