// Upgrades each kind of group from the previous release, and rolls it back, while callers of both
// releases repeat their keys. The working directory has testdata/journal, built by each release.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import * as current from "@synodlab/synod";
import * as previous from "synod-previous";
import type { Code } from "../src/testing/object";
import { type Platform, preload } from "../src/testing/platform";
import { Store } from "./object/fixtures";
import { NODES, QUIET_MS, type Rig, scenario } from "./replicated/fixtures";

await preload(previous.Replica);

type Release = typeof current;

/** A kind of group that keeps a list of names. */
interface Kind {
  classOf(release: Release): Code;
  /** Adds a name to the list. The result is at least as long as the name. */
  add(release: Release, platform: Platform, name: string, key?: string): Promise<unknown>;
  list(platform: Platform): Promise<string[]>;
}

class Names extends Store {
  append(name: string): string {
    this.put(`name ${this.add()}`, name);
    return `${this.total()} ${name}`;
  }

  list(): string[] {
    return Array.from(this.kv.list({ prefix: "name " }), ([, name]) => name as string);
  }
}

const KINDS: Record<string, Kind> = {
  Replicated: {
    classOf: (release) =>
      class extends release.Replicated<string> {
        static version = 1;
        names: string[] = [];

        apply(name: string): string {
          return `${this.names.push(name)} ${name}`;
        }

        override query(): string[] {
          return this.names;
        }

        save(): string[] {
          return this.names;
        }

        restore(names: string[]): void {
          this.names = names;
        }
      },
    add: (release, p, name, key) => release.group(p.namespace, "g").propose(name, { key }),
    list: (p) => current.group(p.namespace, "g").read(),
  },
  replicate: {
    classOf: (release) => release.replicate(Names),
    add: (release, p, name, key) => release.stub<Names>(p.namespace, "g", { key }).append(name),
    list: (p) => current.stub<Names>(p.namespace, "g").list(),
  },
  goMachine: {
    classOf(release) {
      const program = readFileSync(release === current ? "current.wasm" : "previous.wasm");
      return release.goMachine(new WebAssembly.Module(program));
    },
    add: (release, p, name, key) =>
      release.group(p.namespace, "g").propose(new TextEncoder().encode(name).buffer, { key }),
    async list(p) {
      const journal = await current.group(p.namespace, "g").read<Uint8Array>();
      return new TextDecoder().decode(journal).match(/[^/]+(?=;)/g)!;
    },
  },
};

/** Callers of both releases, which remember each result. */
class Callers {
  readonly results = new Map<string, unknown>();
  private keyed: string[] = [];
  private count = 0;

  constructor(
    private kind: Kind,
    private platform: Platform,
  ) {}

  /** Adds new names with and without keys. The first result of each caller is a large one. */
  async addNames(): Promise<void> {
    const add = async (release: Release, hasKey: boolean) => {
      for (const length of [2000, 0, 0, 0]) {
        const name = String(this.count++).padEnd(length, "x");
        const key = hasKey ? keyOf(name) : undefined;
        this.results.set(name, await this.kind.add(release, this.platform, name, key));
        if (hasKey) this.keyed.push(name);
      }
    };
    await Promise.all([previous, current].flatMap((r) => [add(r, true), add(r, false)]));
  }

  async repeatKeys(release: Release): Promise<void> {
    const repeat = async (name: string) => {
      const result = await this.kind.add(release, this.platform, name, keyOf(name));
      assert.deepEqual(result, this.results.get(name));
    };
    await Promise.all(this.keyed.map(repeat));
  }
}

function keyOf(name: string): string {
  return name.slice(0, 10);
}

/** Lets the replicas take snapshots, and then makes one of them fetch a peer's. */
async function exchangeSnapshot(rig: Rig, node: number): Promise<void> {
  const before = Math.max(...rig.snapshotSlots());
  await rig.platform.sleep(QUIET_MS);
  assert.ok(Math.min(...rig.snapshotSlots()) > before);
  rig.object(node).wipe();
  await rig.problems();
  await rig.platform.sleep(QUIET_MS);
}

for (const [name, kind] of Object.entries(KINDS)) {
  const [Old, New] = [kind.classOf(previous), kind.classOf(current)];

  scenario(`each call to ${name} runs once in an upgrade and a rollback`, Old, async (rig, p) => {
    const callers = new Callers(kind, p);
    await callers.addNames();

    for (const code of [New, Old])
      for (const node of NODES) {
        const deploy = p.sleep(20 + p.random.below(100)).then(() => rig.deploy(code, [node]));
        await Promise.all([deploy, callers.addNames(), callers.repeatKeys(previous)]);
        await exchangeSnapshot(rig, node);
        await callers.repeatKeys(current);
        assert.equal(await rig.problems(), "");
      }

    const names = await kind.list(p);
    assert.deepEqual(new Set(names), new Set(callers.results.keys()));
    assert.equal(names.length, callers.results.size);
    assert.deepEqual(p.logs, []);
  });
}
