// The benchmark for `make bench WHAT=npm`. For each call, it prints the median CPU time of all threads
// and the size of the WebAssembly memory.

import { explore, link, Replica, run, svg } from "@synodlab/synod";

let memory: WebAssembly.Memory;
const { instantiate } = WebAssembly;
WebAssembly.instantiate = (async (module: WebAssembly.Module, imports: WebAssembly.Imports) => {
  const made = await instantiate(module, imports);
  memory = made.exports.memory as WebAssembly.Memory;
  return made;
}) as typeof instantiate;

async function measure(what: string, times: number, call: () => unknown): Promise<void> {
  for (let i = 1; i < times; i++) await call(); // warm up V8's optimizing compiler
  const samples: number[] = [];
  for (let i = 0; i < times; i++) {
    const before = process.cpuUsage();
    await call();
    const { user, system } = process.cpuUsage(before);
    samples.push((user + system) / 1000);
  }
  const ms = samples.sort((a, b) => a - b)[times >> 1]!.toFixed(2);
  console.log(`${what.padEnd(44)} ${ms} ms, ${Math.round(memory.buffer.byteLength / 1e6)} MB`);
}

await measure("first run of K-15, with loading", 1, () => run("K-15"));
for (const call of [run, svg, link])
  await measure(`${call.name} of K-15`, 200, () => call("K-15"));
const long = "protocol multi-paxos\nservers S1..S5\nclients C1\nC1 sends m1..m5000\nuntil 300s";
await measure("a run that is too large for a Worker", 1, () =>
  run(long, { bytes: 16 << 20 }).catch(String),
);
const vast = "protocol paxos\nproposers P1 P2\nacceptors A1..A5\nexplore numbers 0..3 values a b";
await measure("explore, 250,000 states", 1, () => explore(vast, { states: 250_000 }));

const founders = [0, 1, 2].map(() => crypto.randomUUID());
let now = 0;
const open = (disk: string, node: number) =>
  Replica.open({ node, disk, founders, records: [], now });
await measure("Replica.open", 10, () => open(founders[0]!, 0));
const replicas = await Promise.all(founders.map(open));

function turn(): void {
  for (const replica of replicas) {
    const { send, write } = replica.drain();
    for (const { to, bytes } of send) replicas[to]!.step(bytes, now);
    if (write.length) replica.persisted(write.at(-1)!.index);
  }
}

for (; now < 10_000; now += 10, turn()) for (const replica of replicas) replica.tick(now);
const leader = replicas[replicas[0]!.status.leader!]!;
const data = new Uint8Array(100);
let seq = 0;
for (const batch of [1, 64]) {
  await measure(`${batch} × 100 bytes chosen by three replicas`, 2000, () => {
    for (let i = 0; i < batch; i++) {
      const { refused } = leader.propose({ client: 1, seq: ++seq, data });
      if (refused) throw new Error(refused);
    }
    while (leader.status.chosen < seq) turn();
  });
}
const large = new Uint8Array(8000);
await measure("a gigabyte in commands of 8 kB", 1, () => {
  for (let bytes = 0; bytes < 1e9; bytes += large.length) {
    leader.propose({ client: 1, seq: ++seq, data: large });
    while (leader.status.chosen < seq) turn();
  }
});
