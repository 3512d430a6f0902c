// Tests that no write is lost silently when a method leaves a promise callback behind.

import assert from "node:assert/strict";
import { replicate } from "@synodlab/synod";
import { QUIET_MS, scenario } from "../replicated/fixtures";
import { client, roles, Store, via } from "./fixtures";

const LATE =
  /^TypeError: a replicated class cannot use its storage after the method has returned/;
let resume: () => void;

/** Its callbacks swallow their errors, because an unhandled rejection would fail the test. */
class Careless extends Store {
  save(awaits: number): string {
    this.add();
    void this.#after(awaits, () => this.kv.put("late", 1));
    return "saved";
  }

  saveAsynchronously(): void {
    void this.#after(1, () => Reflect.get(this.ctx.storage, "put"));
  }

  send(): void {
    void this.#after(1, () => Object(this.env.OBJECTS).get);
  }

  saveMuchLater(): void {
    resume = () => this.kv.put("late", 1);
  }

  harmless(): number {
    void this.#after(3, () => {});
    return this.add();
  }

  append(list: number[]): number[] {
    list.push(1);
    return list;
  }

  override alarm(): void {
    this.save(1);
  }

  async #after(awaits: number, work: () => void): Promise<void> {
    for (let i = 0; i < awaits; i++) await Promise.resolve();
    try {
      work();
    } catch {}
  }
}

const CARELESS = replicate(Careless);

scenario("a call fails if its callback uses the storage or a binding", CARELESS, async (_, p) => {
  const store = client<Careless>(p);
  for (const awaits of [1, 1000]) await assert.rejects(store.save(awaits), LATE);
  await assert.rejects(store.saveAsynchronously(), /cannot use ctx.storage.put/);
  await assert.rejects(store.send(), /cannot use env.OBJECTS/);
  assert.deepEqual([await store.total(), await store.keys()], [0, []]);
  assert.equal(await store.harmless(), 1);
});

scenario("a late use fails no other call, in its batch or before", CARELESS, async (rig, p) => {
  p.network.latencyMs = () => 50;
  await client(p).total();
  const [leader] = await roles(rig);
  const store = via<Careless>(p, leader);
  const keyed = via(p, leader, { key: "k" });
  // The effects of these calls are proposed, but not chosen, when the others run.
  const earlier = [store.add(), store.add()];
  await p.sleep(10);
  const [first, copy, list] = [keyed.add(), keyed.add(), store.append([])];
  const failed = [assert.rejects(store.save(1), LATE), assert.rejects(store.save(5), LATE)];
  const last = store.add();

  await Promise.all(failed);
  assert.deepEqual(await Promise.all([...earlier, first, copy, last]), [1, 2, 3, 3, 4]);
  assert.deepEqual([await list, await store.get("total")], [[1], 4]);
});

scenario("an alarm fails if its callback uses the storage", CARELESS, async (rig, p) => {
  await client(p).wakeIn(100);
  await p.sleep(1000);
  assert.match(await rig.problems(), /the alarm has failed.* after the method has returned/);
  assert.deepEqual(await client(p).keys(), []);
});

scenario("a use after the answer is a problem until a deploy", CARELESS, async (rig, p) => {
  await client<Careless>(p).saveMuchLater();
  assert.throws(resume, LATE);
  assert.match(p.logs.join(), /Careless ran code after a method had returned/);
  await p.sleep(QUIET_MS);
  assert.match(await rig.problems(), /a write may have been lost/);
  assert.equal(await client(p).add(), 1);

  rig.deploy(replicate(Store));
  assert.equal(await client(p).add(), 2);
  assert.equal(await rig.problems(), "");
});
