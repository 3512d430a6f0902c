// Tests the adapter for Go on the model of the platform. The working directory has each variant of
// testdata/journal.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { type Group, goMachine, goWorker, group } from "@synodlab/synod";
import { simulate } from "@synodlab/synod/testing";
import { firstDifference } from "../src/go/excerpt";
import type { Binding, Reply } from "../src/go/worker";
import { duration, NODES, QUIET_MS, type Rig, run, SOAK, scenario } from "./replicated/fixtures";
import { callSteadily, leaderOf } from "./replicated/traffic";

const load = (variant: string) =>
  goMachine(new WebAssembly.Module(readFileSync(`${variant}.wasm`)));
const [Plain, Versioned, Crashing] = [load("plain"), load("versioned"), load("crashing")];

const bytes = (text: string) => new Uint8Array(Buffer.from(text, "latin1"));

/** Makes a call as a Go handler does, and describes the reply. */
async function call(
  client: Group,
  method: "propose" | "read",
  input: string,
  key = "",
): Promise<string> {
  const fetch = (_: unknown, env: Record<string, Binding>) =>
    new Promise<Reply>((resolve) => env["synod:1"]!("g", method, bytes(input), resolve, key));
  const reply = await goWorker({ fetch }, () => client).fetch(null, {});
  if ("result" in reply) return Buffer.from(reply.result).toString("latin1");
  if (reply.gone) return "gone";
  return `${reply.refused ? "refused" : "unknown"}: ${reply.error}`;
}

const propose = (rig: Rig, command: string) => call(rig.group, "propose", command);
const read = (rig: Rig, query = "") => call(rig.group, "read", query);

/** In `text`, a star stands for a slot that follows an import or a recovery. */
async function expectJournal(rig: Rig, text: string): Promise<void> {
  for (const node of NODES) {
    const journal = await call(rig.via(node), "read", "");
    assert.equal(journal.replace(/\d{16}\//g, "*/"), text);
  }
  assert.equal(await rig.problems(), "");
}

async function saveOneCommand(rig: Rig): Promise<void> {
  await propose(rig, "old");
  await rig.platform.sleep(QUIET_MS);
  assert.ok(rig.snapshotSlots().every(Boolean));
}

scenario("commands, results and snapshots are arbitrary bytes", Plain, async (rig, platform) => {
  const largest = String.fromCharCode(...Array.from({ length: 48_000 }, (_, i) => i % 256));
  for (const command of [largest, "", "sleep"])
    assert.equal(await propose(rig, command), command);
  await platform.sleep(QUIET_MS);
  await expectJournal(rig, `1/0/${largest};2/0/;3/0/sleep;`);
  await assert.rejects(rig.group.propose("text"), /must be a Uint8Array/);
});

scenario("a command with a key is executed once", Plain, async (rig, platform) => {
  assert.equal(await call(rig.group, "propose", "a", "k"), "a");
  await platform.sleep(QUIET_MS);
  assert.equal(await call(rig.group, "propose", "a", "k"), "a");
  assert.match(await call(rig.group, "propose", "b", "k"), /^refused: .*another command/);
  await expectJournal(rig, "1/0/a;");
});

scenario("a slow leader hands over", Plain, async (rig, platform) => {
  await propose(rig, "a");
  platform.network.slowDown(`g/${await leaderOf(rig)}`, 3000, 15_000);
  const { failed, finalMs } = await callSteadily(platform, 20_000, async () => {
    assert.equal(await propose(rig, "b"), "b");
  });
  assert.equal(failed, 0);
  assert.ok(finalMs < 300, `a call took ${finalMs} ms`);
});

scenario("the journal survives a recovery and a move", Plain, async (rig) => {
  await saveOneCommand(rig);
  await propose(rig, "b");
  await rig.problems();
  rig.object(0).wipe();
  rig.object(1).wipe();
  assert.match(await rig.problems(), /storage is new; .*call recover\(node\)/);
  await rig.group.recover(2);
  await propose(rig, "c");
  await rig.group.move(0, "oc");
  await propose(rig, "d");
  await expectJournal(rig, "1/0/old;2/0/b;*/0/c;*/0/d;");
});

scenario("an import continues at the code's version", Plain, async (rig) => {
  await propose(rig, "a");
  const backup = await rig.group.export();
  await propose(rig, "b");
  await rig.group.destroy();
  rig.deploy(Versioned);
  await rig.group.import(backup);
  assert.equal(await read(rig, "version"), "1");
  await propose(rig, "old");
  await expectJournal(rig, "1/0/a;*/1/old;");
});

/** Executes a command, and returns its slot. */
async function nextSlot(client: Group): Promise<number> {
  await call(client, "propose", "a");
  return Number(/(\d+)\/0\/a;$/.exec(await call(client, "read", ""))![1]);
}

scenario(
  "slots keep rising through imports and a lossy recovery",
  Plain,
  async (rig, platform) => {
    let highest = 0;
    const expectRise = async (client: Group) => {
      const slot = await nextSlot(client);
      assert.ok(slot > highest, `slot ${slot} follows ${highest}`);
      highest = slot;
    };
    await expectRise(rig.group);
    const backup = await rig.group.export();
    await expectRise(rig.group);

    for (const name of ["first", "second"]) {
      const copy = group(platform.namespace, name);
      await copy.import(backup);
      await copy.import(backup); // as after a lost answer
      await expectRise(copy);
      await expectRise(copy);
    }

    await rig.group.import(backup, { replace: true });
    await expectRise(rig.group);
    platform.network.isolate("g/2");
    rig.object(2).evict();
    await expectRise(rig.group);
    for (const node of [0, 1]) rig.object(node).wipe();
    platform.network.heal();
    await rig.group.recover(2);
    await expectRise(rig.group);
  },
);

scenario("a rollback works until a command raises the version", Plain, async (rig, platform) => {
  await saveOneCommand(rig);
  rig.deploy(Versioned);
  await saveOneCommand(rig);
  assert.match(await propose(rig, "other"), /^refused: .*does not know this command/);
  assert.match(await propose(rig, "panic"), /^refused: .*out of ink/);
  rig.deploy(Plain);
  await expectJournal(rig, "1/0/old;2/0/old;");
  rig.deploy(Versioned);
  await propose(rig, "new");
  await platform.sleep(QUIET_MS);
  rig.deploy(Plain);
  assert.match(await propose(rig, "old"), /^refused: version 2 .*plus one/);
  assert.match(await rig.problems(), /deploy version 2 .*plus one/);
  rig.deploy(Versioned);
  await propose(rig, "old");
  await expectJournal(rig, "1/0/old;2/0/old;3/1/new;4/1/old;");
});

scenario(
  "code that misreads a snapshot cannot raise the version",
  Plain,
  async (rig, platform) => {
    await saveOneCommand(rig);
    rig.deploy(load("misreading"));
    assert.match(await propose(rig, "new"), /^refused: .*does not answer.*plus one/);
    await platform.sleep(QUIET_MS);
    rig.deploy(Plain);
    await expectJournal(rig, "1/0/old;");
  },
);

for (const variant of ["omitting", "misreading"]) {
  scenario(`faulty code cannot recover or back up: ${variant}`, Plain, async (rig, platform) => {
    await saveOneCommand(rig);
    rig.deploy(load(variant));
    await assert.rejects(rig.group.export(), /does not answer/);
    assert.match(await rig.problems(), /differs after a restart.*cannot be undone/);
    for (const node of NODES) await assert.rejects(rig.group.recover(node), /could erase data/);
    assert.ok(await rig.group.export({ from: 0 }));
    assert.match(await propose(rig, "old"), /^refused: .*does not answer/);
    assert.match(await read(rig), /does not answer/);
    await platform.sleep(QUIET_MS);
    rig.object(0).wipe();
    rig.object(1).wipe();
    await assert.rejects(rig.group.recover(2), /could erase data/);
    rig.deploy(Plain);
    await rig.group.recover(2);
    await expectJournal(rig, "1/0/old;");
  });
}

scenario("the last sound replica still gives a backup", Plain, async (rig) => {
  await saveOneCommand(rig);
  const { state } = JSON.parse(await rig.group.export());
  rig.deploy(load("misreading"), [0, 1]);
  assert.match(await rig.problems(), /replica 2: the state differs/);
  assert.deepEqual(JSON.parse(await rig.group.export()).state, state);
});

scenario("a changed result is refused until the rollback", Plain, async (rig) => {
  await saveOneCommand(rig);
  await propose(rig, "b");
  rig.deploy(load("shouting"));
  assert.match(await propose(rig, "c"), /^refused: .*a result that a caller has received/);
  rig.deploy(Plain);
  await expectJournal(rig, "1/0/old;2/0/b;");
});

const Json = load("json");

scenario("a snapshot in JSON may gain a property, but not lose its data", Json, async (rig) => {
  await saveOneCommand(rig);
  const Added = load("jsonAdded");
  for (const node of NODES) {
    rig.deploy(Added, [node]);
    assert.equal(await call(rig.via(node), "propose", "b"), "b");
    await rig.problems();
  }
  await assert.rejects(rig.group.export(), /a backup could lack data/);
  assert.doesNotMatch(rig.platform.logs.join(), /does not answer/);

  rig.deploy(load("jsonRenamed"));
  assert.match(await propose(rig, "c"), /^refused: .*does not answer/);
  rig.deploy(Json);
  await rig.problems();
  await expectJournal(rig, "1/0/old;2/0/b;3/0/b;4/0/b;");
});

scenario(
  "a snapshot in JSON may drop a property, or migrate it",
  load("jsonAdded"),
  async (rig) => {
    await saveOneCommand(rig);
    for (const Class of [Json, load("jsonMigrated")])
      for (const node of NODES) {
        rig.deploy(Class, [node]);
        assert.equal(await call(rig.via(node), "propose", "b"), "b");
        await rig.problems();
      }
    assert.match(await read(rig), /^1\/0\/old;(\d\/0\/b;){6}$/);
    assert.doesNotMatch(rig.platform.logs.join(), /does not answer/);
  },
);

const ACCEPT = { acceptNewFormat: true };

scenario("a recovery accepts a new format only when told to", Plain, async (rig, platform) => {
  await saveOneCommand(rig);
  await propose(rig, "b");
  rig.deploy(load("extended"));
  assert.match(await propose(rig, "refused"), /^refused: .*does not answer/);
  const excerpt = /at byte 1, '\\x001\/0\/old;' became '\\x00pages=0;1\/0\/old;'/;
  assert.match(await rig.problems(), excerpt);
  await assert.rejects(rig.group.recover(1, { acceptNewFormat: false }), /stored snapshot, so/);
  await assert.rejects(rig.group.recover(1), /recover\(1, \{ acceptNewFormat: true \}\)/);
  await assert.rejects(rig.group.recover(1, { acceptNewFormat: "no" as never }), TypeError);

  const copy = group(platform.namespace, "copy");
  await copy.import(await rig.group.export({ from: 1 }));
  assert.equal(await call(copy, "read", ""), "1/0/old;2/0/b;");
  await rig.group.recover(1, ACCEPT);
  await propose(rig, "c");
  await platform.sleep(QUIET_MS);
  await expectJournal(rig, "1/0/old;2/0/b;*/0/c;");
  assert.ok(await rig.group.export());
  rig.deploy(load("omitting"));
  await assert.rejects(rig.group.recover(1), /could erase data/);
});

for (const step of ["freeze", "seedNewFormat", "refound"]) {
  scenario(`a new format is accepted after a crash at ${step}`, Plain, async (rig) => {
    await saveOneCommand(rig);
    rig.deploy(load("extended"));
    let crashed = false;
    const client = rig.through((send, query) => {
      if (crashed) return Promise.reject(new Error("the caller has crashed"));
      crashed = query.get("op") === step;
      return send();
    });
    await assert.rejects(client.recover(0, ACCEPT));
    await rig.group.recover(0, ACCEPT);
    await expectJournal(rig, "1/0/old;");
  });
}

scenario("a new format must still survive its own round trip", Plain, async (rig) => {
  await saveOneCommand(rig);
  await propose(rig, "old");
  for (const variant of ["misreading", "unrestorable"]) {
    rig.deploy(load(variant));
    await assert.rejects(rig.group.recover(0, ACCEPT), { code: "state" });
  }
  rig.deploy(Plain);
  await expectJournal(rig, "1/0/old;2/0/old;");
});

void test("excerpts are short and escaped", () => {
  const [long, side] = ["x".repeat(1000), "x".repeat(32)];
  for (const [before, after, want] of [
    [long, long, undefined],
    ["", "a", "at byte 0, '' became 'a'"],
    ["ab", "a", "at byte 1, 'ab' became 'a'"],
    [`"\\'`, '"\n\x7f\xff', String.raw`at byte 1, '"\\\'' became '"\x0a\x7f\xff'`],
    [long, long + long, `at byte 1000, ...'${side}' became ...'${side}${side}'...`],
  ])
    assert.equal(firstDifference(bytes(before!), bytes(after!)), want);
});

const CRASHES = { panic: "out of ink", exit: "code 3", block: "deadlock", recurse: "stack" };

for (const [how, cause] of Object.entries(CRASHES)) {
  scenario(`Apply halts until it is corrected: ${how}`, Crashing, async (rig, platform) => {
    await saveOneCommand(rig);
    const [slots, error] = [
      rig.snapshotSlots(),
      "Apply failed at slot 2, so the replica has halted",
    ];
    assert.match(await propose(rig, how), RegExp(`^unknown: ${error}`));
    assert.match(await propose(rig, "later"), RegExp(`^refused: ${error}`));
    assert.match(await rig.problems(), RegExp(`Apply failed at slot 2: .*${cause}`));
    await assert.rejects(rig.group.export(), RegExp(error));
    await assert.rejects(rig.group.recover(0), RegExp(error));
    await platform.sleep(QUIET_MS);
    assert.match(await read(rig), RegExp(error));
    assert.deepEqual(rig.snapshotSlots(), slots);
    rig.deploy(Plain);
    await expectJournal(rig, `1/0/old;2/0/${how};`);
  });

  scenario(`a query that crashes fails alone: ${how}`, Plain, async (rig) => {
    await saveOneCommand(rig);
    await propose(rig, "b");
    const [bad, ...good] = await Promise.all([read(rig, how), read(rig), read(rig), read(rig)]);
    assert.match(bad, /: the query failed; see the Worker's log for the cause$/);
    assert.match(rig.platform.logs.join(), RegExp(`a query failed: .*${cause}`));
    for (const answer of good) assert.equal(answer, "1/0/old;2/0/b;");
    assert.ok((await duration(propose(rig, "c"))) < 2500);
    await expectJournal(rig, "1/0/old;2/0/b;3/0/c;");
  });
}

scenario("a panic in Snapshot halts until it is corrected", Crashing, async (rig, platform) => {
  await saveOneCommand(rig);
  await propose(rig, "unsavable");
  assert.match(await rig.problems(), /Snapshot failed: panic: out of paper/);
  assert.match(await read(rig), /Snapshot failed, so the replica has halted/);
  assert.match(platform.logs.join(), /journal\/main\.go:\d+/);
  await platform.sleep(QUIET_MS);
  rig.deploy(Plain);
  await expectJournal(rig, "1/0/old;2/0/unsavable;");
});

scenario("a failed Restore halts only the replicas that run it", Plain, async (rig, platform) => {
  const Unrestorable = load("unrestorable");
  await saveOneCommand(rig);
  rig.deploy(Unrestorable, [0]);
  assert.equal(await propose(rig, "b"), "b");
  rig.deploy(Unrestorable);
  assert.match(await read(rig), /: Restore failed; see status/);
  assert.match(await propose(rig, "c"), /^refused: Restore failed; see status/);
  assert.match(await rig.problems(), /: Restore failed: illegible/);
  await platform.sleep(QUIET_MS);
  rig.deploy(Plain);
  await expectJournal(rig, "1/0/old;2/0/b;");
});

scenario("an unsorted snapshot is reported, and loses nothing", load("unsorted"), async (rig) => {
  for (const command of "abc") await propose(rig, command);
  await rig.platform.sleep(QUIET_MS);
  assert.match(rig.platform.logs.join(), /equal states must give equal bytes/);
  assert.match(await rig.problems(), /equal states must give equal bytes/);
  rig.deploy(Plain);
  await expectJournal(rig, "1/0/a;2/0/b;3/0/c;");
});

scenario("a field that Snapshot omits is reported, and kept", load("counting"), async (rig) => {
  for (const command of "ab") await propose(rig, command);
  await rig.platform.sleep(QUIET_MS);
  assert.equal(await read(rig, "commands"), "2");
  assert.match(await rig.problems(), /in the field journal.commands, so .* tag `synod:"cache"`/);
  assert.deepEqual(rig.snapshotSlots(), [0, 0, 0]);
  await assert.rejects(rig.group.recover(0), /a recovery would lose a field/);
  rig.deploy(Plain);
  await expectJournal(rig, "1/0/a;2/0/b;");
  await saveOneCommand(rig);
});

scenario("a field that Snapshot itself sets is not reported", load("measuring"), async (rig) => {
  await saveOneCommand(rig);
  await expectJournal(rig, "1/0/old;");
});

scenario("a lossy Restore is reported in Go's terms", load("misreading"), async (rig) => {
  await propose(rig, "old");
  assert.match(await rig.problems(), /cannot be saved: the snapshot is different after Restore/);
  assert.match(await rig.problems(), /at byte 1, .*old;' became '\\x00'/);
});

scenario("a refusal after a lost answer is an unknown outcome", Versioned, async (rig) => {
  let lost = false;
  await propose(rig, "new");
  const client = rig.through(async (send) => {
    if (lost) return send();
    await send();
    lost = true;
    rig.deploy(Plain);
    throw new Error("the answer was lost");
  });
  assert.match(await call(client, "propose", "old"), /^unknown: version 2/);
  rig.deploy(Versioned);
  await expectJournal(rig, "1/1/new;2/1/old;");
});

scenario("a wrong setup is refused with its cause", load("unregistered"), async (rig) => {
  assert.match(await propose(rig, "a"), /^refused: .*durable.Register from an init function/);
  assert.match(await call(undefined as never, "propose", "a"), /^refused: .*return a group/);
  const empty = new WebAssembly.Module(bytes("\0asm\x01\0\0\0"));
  assert.throws(() => goMachine(empty), /-buildmode=c-shared/);
  assert.throws(() => goWorker({}, () => rig.group), /worker\.mjs/);
});

void test("each object has one instance, and all share one spare", async (t) => {
  const Class = load("plain");
  const made = t.mock.method(WebAssembly, "Instance");
  await run(Class, async (rig) => {
    for (const command of "abc") {
      await propose(rig, command);
      await rig.problems();
    }
  });
  const machines = made.mock.calls.filter(({ result }) => result!.exports.synodApply);
  assert.equal(machines.length, NODES.length + 1);
});

void test("a Go machine survives the test kit's faults and deploys", async () => {
  const query = () => bytes("");
  await simulate({
    class: Plain,
    command: () => bytes("old"),
    query,
    deploy: { class: Versioned, command: (random) => bytes(random.pick(["old", "new"])), query },
    runs: SOAK ? 10 : 1,
  });
});

void test("a handler learns that a result is gone", async () => {
  const propose = () => Promise.reject(Object.assign(new Error(), { name: "ResultGoneError" }));
  assert.equal(await call({ propose } as never, "propose", "a", "k"), "gone");
});
