// Simulates the driver of Replicated, with upgrades of the package and with an operator at work.
//
// The unmodified package runs in Node, in virtual time, on the model in src/testing/platform.ts.
// The faults and checks are those of the test kit. This simulation adds upgrades from the previous
// release, which is built from the git history, and interrupted calls to move, recover, import and
// destroy. It also calls move and recover while replicas are alive but unreachable, and recover
// during an unfinished move. kit.ts shows that the checks catch a vote that leaves before it is
// durable.
//
//   go test -v -run SimulatedGroups ./wasm/npm                           # the fixed seeds
//   go test -v -run SimulatedGroups -timeout 0 ./wasm/npm -simulate 30m  # new seeds
//   go test -v -run SimulatedGroups ./wasm/npm -seed 7                   # one seed, with its steps

import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { group, Replicated } from "@synodlab/synod";
import type { Workload } from "@synodlab/synod/testing";
import * as released from "synod-previous";
import { preload } from "../src/testing/platform";
import { emptyReport, runTrial, SimulationError, Trial } from "../src/testing/trial";
import { OperatedTrial } from "./operator";

/** The version that introduced each command. */
const SINCE: Record<string, number> = { add: 0, fail: 0, later: 1, double: 2 };

/** Returns one version of a counter. Version 2 adds a command, and changes a rule and a default. */
function counter(Base: typeof Replicated, own = 0, { hasVersionOf = false } = {}): Workload {
  class Counter extends Base {
    total = own >= 2 ? 20 : 100;

    apply(command: string, time: number, inEffect = 0): number {
      const version = Math.min(own, inEffect);
      if (command === "fail" || SINCE[command]! > version) throw new Error(`refused ${command}`);
      if (command === "later") this.proposeAt(time + (this.total % 7) * 1000, "add");
      else if (command === "double") this.total = (2 * this.total) % 1_000_003;
      else this.total += version >= 2 ? 10 : 1;
      return this.total;
    }

    override query(): number {
      return this.total;
    }

    save(): number {
      return this.total;
    }

    restore(total: number): void {
      this.total = total;
    }
  }
  const known = Object.keys(SINCE).filter((command) => SINCE[command]! <= own);
  const versionOf = (command: string) => (known.includes(command) ? SINCE[command] : undefined);
  Object.assign(Counter, own && { version: own }, hasVersionOf && { versionOf });
  return { class: Counter, command: (random) => random.pick(known), query: () => null };
}

/** A run that starts with the previous package, whose clients stay in use until the end. */
class UpgradeTrial extends Trial {
  override run(): Promise<void> {
    this.callers.client = (...args) => this.random.pick([group, released.group])(...args);
    return super.run();
  }
}

const { values: flags } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    runs: { type: "string", default: "6" },
    seconds: { type: "string" },
    steps: { type: "boolean" },
  },
});

const listing = (version: number, Base = Replicated) =>
  counter(Base, version, { hasVersionOf: true });
const PLANS: [first: Workload, next: Workload, kind: typeof Trial][] = [
  [counter(released.Replicated), counter(Replicated), UpgradeTrial],
  [counter(released.Replicated), listing(1), UpgradeTrial],
  [counter(Replicated), counter(Replicated, 1), Trial],
  [counter(Replicated, 1), counter(Replicated, 2), OperatedTrial],
  [listing(1), listing(2), OperatedTrial],
  [listing(1, released.Replicated), listing(1), UpgradeTrial],
];

const end = Date.now() + 1000 * Number(flags.seconds);
const report = emptyReport();
let runs = 0;

await preload(released.Replica);
for (; flags.seconds ? Date.now() < end : runs < Number(flags.runs); runs++) {
  const seed = Number(flags.seed) + runs;
  const [first, next, Kind] = PLANS[seed % PLANS.length]!;
  try {
    const { history } = await runTrial({ seed, first, next }, report, Kind);
    if (flags.steps) console.log(history.steps.join("\n"));
  } catch (error) {
    if (!(error instanceof SimulationError)) throw error;
    if (flags.steps) console.log(error.steps.join("\n"));
    console.log(error.message.split("\n")[0]);
    console.log(`  go test -v -run SimulatedGroups ./wasm/npm -seed ${seed}`);
    process.exitCode = 1;
  }
}
console.log(`${runs} runs from seed ${flags.seed}:`, report);
assert.ok(Object.values(report).every(Boolean), "the runs left something untested");
