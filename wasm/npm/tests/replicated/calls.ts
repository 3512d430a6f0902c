// Tests what a caller sees when objects fail, clocks are wrong and timers run.

import assert from "node:assert/strict";
import { group } from "@synodlab/synod";
import { add, duration, NODES, QUIET_MS, scenario, V0, V1 } from "./fixtures";

const DAY_MS = 86_400_000;

for (const node of NODES)
  scenario(`unreachable object ${node} delays at most one call`, V1, async (rig, p) => {
    await rig.group.propose(add(0));
    p.network.cut("caller", `g/${node}`);
    assert.ok((await duration(rig.group.propose(add(1)))) < 1000);
    for (let i = 0; i < 5; i++) assert.ok((await duration(rig.group.propose(add(2)))) < 300);
    await p.sleep(2 * QUIET_MS);
    p.network.isolate(`g/${node}`);
    assert.ok((await duration(rig.group.propose(add(3)))) < 2000);
  });

for (const node of NODES)
  scenario(`a finished call cancels its request to silent object ${node}`, V1, async (rig, p) => {
    const { outgoing } = p.scheduler.actor;
    await rig.group.propose(add("a"));
    p.network.cut(`g/${node}`, "caller");
    await rig.group.propose(add("b"));
    assert.equal(outgoing.size, 0);
    await rig.group.read();
    await rig.group.export();
    await rig.group.status();
    assert.equal(outgoing.size, 0);
    p.network.heal();
    await rig.expect(["a", "b"]);
  });

scenario("a call that times out cancels its requests, and runs once", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  for (const node of NODES) p.network.cut(`g/${node}`, "caller");
  await assert.rejects(rig.group.propose(add("b")), { name: "UnavailableError" });
  assert.equal(p.scheduler.actor.outgoing.size, 0);
  p.network.heal();
  await rig.expect(["a", "b"]);
});

scenario("calls do not retry on overload, and back off on other errors", V1, async (rig, p) => {
  for (const node of NODES)
    rig.object(node).failure = Object.assign(new Error("too busy"), { overloaded: true });
  const overloaded = { name: "UnavailableError", overloaded: true, message: /too busy/ };
  assert.ok((await duration(assert.rejects(rig.group.read(), overloaded))) < 300);
  assert.equal(p.stats.requests, 3);
  for (const node of NODES) rig.object(node).failure = new Error("lost");
  await assert.rejects(rig.group.read(), { name: "UnavailableError", overloaded: false });
  assert.ok(p.stats.requests < 50);
});

scenario("a permanent error is reported at once with its cause", V1, async (rig) => {
  class Broken extends V1 {
    override restore(): void {
      throw new Error("no such field");
    }
  }
  await rig.fillLog();
  rig.deploy(Broken);
  const error = { name: "GroupError", code: "state", message: /Broken.restore failed/ };
  assert.ok((await duration(assert.rejects(rig.group.read(), error))) < 300);
  rig.deploy(Object.assign(class extends V1 {}, { version: 1.5 }));
  await assert.rejects(rig.group.read(), { code: "setup", message: /positive integer/ });
});

for (const [name, Class] of Object.entries({ V0, V1 })) {
  scenario(`an error from ${name} keeps its name and fields`, Class, async (rig) => {
    const error = { name: "Unknown", message: "unknown command", status: 409, value: [1] };
    await assert.rejects(rig.group.propose({ op: "?", value: [1] }), error);
  });

  scenario(`the time in ${name} ignores a caller's clock skew`, Class, async (rig, p) => {
    for (const skewMs of [DAY_MS, 0, -DAY_MS, 20_000, -20_000]) {
      await p.sleep(QUIET_MS);
      const time = await p.spawn({ name: "other", skewMs }, () =>
        rig.group.propose<number>({ op: "time" }),
      );
      assert.ok(Math.abs(time - Date.now()) < 2000);
    }
  });

  scenario(`${name} never runs a delayed duplicate`, Class, async (rig, p) => {
    const copies: (() => Promise<unknown>)[] = [];
    // Lose the first answer, so that there is a copy of a retry too.
    const lossy = rig.through(async (send) => {
      const response = await send();
      return copies.push(send) > 1 ? response : Promise.reject(new Error("lost"));
    });
    await lossy.propose(add("once"));
    for (const ms of [0, 57_000, 1000, 1000, 1000, DAY_MS]) {
      await p.sleep(ms);
      await rig.group.propose({ op: "time" });
      for (const send of copies) await send();
    }
    await rig.expect(["once"]);
  });
}

scenario("an idempotency key lasts ten minutes", V1, async (rig, p) => {
  const once = () => rig.group.propose(add("a"), { key: "k" });
  assert.deepEqual(await Promise.all([once(), once()]), [1, 1]);
  await rig.fillLog();
  await p.sleep(9 * 60_000);
  assert.equal(await once(), 1);
  await assert.rejects(rig.group.propose(add("b"), { key: "k" }), /another command/);
  await p.sleep(60_000);
  assert.equal(await once(), 2);
});

scenario("a class without a version refuses the features that need one", V0, async (rig) => {
  await assert.rejects(rig.group.propose(add("a"), { key: "k" }), { code: "setup" });
  await assert.rejects(rig.group.move(0, "oc"), { code: "setup" });
  await assert.rejects(rig.group.propose({ op: "later" }), /version 1 or later/);
  await rig.expect([]);
});

scenario("a snapshot crosses a slow link once, in small steps", V1, async (rig, p) => {
  for (let i = 0; i < 40; i++) await rig.group.propose(add("x".repeat(60_000)));
  await rig.fillLog(45);
  rig.object(2).wipe();
  p.network.bytesPerMs = 500;
  p.stats.maxQueuedBytes = p.stats.bytes = 0;
  await rig.via(0).read("time");
  await p.sleep(QUIET_MS);
  assert.ok(rig.snapshotSlots()[2]);
  assert.ok(p.stats.maxQueuedBytes < 700_000, `${p.stats.maxQueuedBytes} bytes were queued`);
  assert.ok(p.stats.bytes < 6_000_000, `${p.stats.bytes} bytes were sent`);
});

scenario("a snapshot arrives at 100 KB/s while commands continue", V1, async (rig, p) => {
  for (let i = 0; i < 20; i++) await rig.group.propose(add("x".repeat(60_000)));
  await rig.fillLog(25);
  rig.object(2).wipe();
  p.network.bytesPerMs = 100;
  for (let i = 0; i < 30; i++) {
    await rig.via(0).propose({ op: "time" });
    await p.sleep(1000);
  }
  assert.ok(rig.snapshotSlots()[2]);
  assert.equal(await rig.problems(), "");
});

for (const away of NODES)
  scenario(`timers run in order without a caller or object ${away}`, V1, async (rig, p) => {
    const alarms = () => NODES.filter((node) => rig.object(node).alarm !== undefined);
    await rig.group.propose(add("a"));
    assert.deepEqual(alarms(), []);
    await rig.group.propose({ op: "later", value: "c", inMs: DAY_MS });
    await rig.group.propose({ op: "later", value: "b", inMs: 60_000 });
    await rig.fillLog();
    assert.deepEqual(await rig.group.read(), ["a"]);
    await p.sleep(DAY_MS - 60_000);
    p.network.isolate(`g/${away}`);
    await p.sleep(120_000);
    assert.deepEqual(alarms(), [away]);
    p.network.heal();
    await p.sleep(60_000);
    assert.deepEqual(alarms(), []);
    await rig.expect(["a", "b", "c"]);
  });

scenario("a read sees the current time and runs overdue timers", V1, async (rig, p) => {
  await rig.group.propose({ op: "later", value: "a", inMs: 60_000 });
  await p.sleep(QUIET_MS);
  for (const node of NODES) rig.object(node).setAlarm(undefined);
  await p.sleep(DAY_MS);
  assert.deepEqual(await rig.group.read(), ["a"]);
  await p.sleep(DAY_MS);
  assert.ok(Date.now() - (await rig.group.read<number>("time")) < 2000);
});

scenario("a group stays in its jurisdiction", V1, async (_, p) => {
  const restricted = group(p.namespace.jurisdiction("eu"), "g");
  await restricted.propose({ op: "later", value: "a", inMs: 60_000 });
  await restricted.move(0, "eeur");
  await p.sleep(120_000);
  assert.ok(p.objects().every(({ id, alarm }) => id.jurisdiction === "eu" && !alarm));
  assert.deepEqual(await restricted.read(), ["a"]);
});

scenario("an unknown location hint is logged once, and is no problem", V1, async (_, p) => {
  for (const name of ["a", "b"]) {
    const client = group(p.namespace, name, { locations: ["europe", "apac-ne", ""] });
    await client.propose(add("a"));
    assert.deepEqual((await client.status()).problems, []);
  }
  assert.equal(p.logs.length, 1);
  assert.match(p.logs[0]!, /^synod: "europe" is not a location hint \(wnam,/);
});

for (const body of ["{}", '{"result":1}', "hello"])
  scenario(`a class whose own fetch answers ${body} is refused`, V1, async (rig) => {
    rig.deploy(
      class extends V1 {
        override async fetch() {
          return new Response(body);
        }
      },
    );
    const refusal = { code: "setup", message: /own fetch/ };
    await assert.rejects(rig.group.propose(add("a")), refusal);
    await assert.rejects(rig.group.propose(add("a"), { key: "k" }), refusal);
    await assert.rejects(rig.group.read(), refusal);
    assert.match(await rig.problems(), refusal.message);
  });

scenario("a forwarded request cannot reach the group's routes", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  const stub = p.namespace.get(p.namespace.idFromName("g/0"));
  for (const origin of ["https://example.com", "http://replica.invalid"])
    for (const route of ["x?op=export&", "identity?", "peer?from=1&busy=true&"]) {
      const response = await stub.fetch(`${origin}/${route}group=g&to=0`);
      assert.equal(response.status, 404);
    }
});
