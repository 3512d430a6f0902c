// Tests that the test kit finds mistakes, both in a user's class and in the driver.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Replicated } from "@synodlab/synod";
import { SimulationError, type SimulationOptions, simulate } from "@synodlab/synod/testing";

class Counter extends Replicated<number> {
  static version = 1;
  total = 0;

  apply(amount: number): number {
    this.total += amount;
    return this.total;
  }

  save(): unknown {
    return this.total;
  }

  restore(total: number): void {
    this.total = total;
  }
}

const command = () => 1;

async function failure(options: Partial<SimulationOptions<Counter>>): Promise<SimulationError> {
  const error = await simulate({ class: Counter, command, ...options }).catch((e: unknown) => e);
  assert.ok(error instanceof SimulationError, `the simulation gave ${JSON.stringify(error)}`);
  return error;
}

interface Sql {
  exec(query: string, ...values: unknown[]): unknown;
}

/**
 * Postpones writes to the log until just after the current event. The storage stays consistent, and
 * responses still wait for it, but a vote now passes the output gate before its record is written.
 */
function delayLogWrites(sql: Sql): void {
  const { exec } = sql;
  const delayed: Parameters<Sql["exec"]>[] = [];
  const flush = () => delayed.splice(0).map((args) => exec(...args));
  sql.exec = (...args) => {
    if (!/^(INSERT INTO|UPDATE) synod_log/.test(args[0])) {
      flush();
      return exec(...args);
    }
    delayed.push(args);
    return setTimeout(flush);
  };
}

void test("a vote sent before it is durable causes a reproducible failure", async () => {
  const patched = new WeakSet<Sql>();
  class EarlyVoter extends Counter {
    constructor(ctx: { storage: { sql: Sql } }, env: object) {
      super(ctx, env);
      if (!patched.has(ctx.storage.sql)) delayLogWrites(ctx.storage.sql);
      patched.add(ctx.storage.sql);
    }
  }
  const found = await failure({ class: EarlyVoter });
  assert.match(found.message, /two different commands|a read saw/);
  const again = await failure({ class: EarlyVoter, seed: found.seed, runs: 1 });
  assert.deepEqual([again.message, again.steps], [found.message, found.steps]);
});

void test("a command that depends on something outside the log is reported", async () => {
  let calls = 0;
  class Impure extends Counter {
    override apply(): number {
      return super.apply(++calls);
    }
  }
  assert.match((await failure({ class: Impure })).message, /disagree: outcome/);
});

void test("a command may use the clock and random numbers", async () => {
  class Lottery extends Counter {
    override apply(amount: number): number {
      if (amount) this.proposeAt(Date.now() + 1000 * Math.random(), 0);
      return super.apply(Math.random() + new Date().getMilliseconds());
    }
  }
  await simulate({ class: Lottery, command, deploy: { class: Lottery, command }, runs: 1 });
});

void test("a field that save omits is reported", async () => {
  class Forgetful extends Counter {
    calls = 0;
    override apply(): number {
      return ++this.calls;
    }
  }
  assert.match((await failure({ class: Forgetful })).message, /lose data in the field calls/);
});

void test("a private field that save omits is reported if a result shows it", async () => {
  class Forgetful extends Counter {
    #calls = 0;
    override apply(): number {
      return ++this.#calls;
    }
  }
  assert.match((await failure({ class: Forgetful })).message, /disagree: outcome/);
});

for (const version of [0, 1])
  void test(`an omitted field that no result shows is reported at version ${version}`, async () => {
    class Auditing extends Counter {
      static override version = version;
      amounts: number[];
      constructor(ctx: object, env: object) {
        super(ctx, env);
        this.amounts = [];
      }
      override apply(amount: number): number {
        this.amounts.push(amount);
        return super.apply(amount);
      }
    }
    class Marked extends Auditing {
      static caches = ["amounts"];
    }
    const { message } = await failure({ class: Auditing, runs: 1 });
    assert.match(message, /`static caches = \["amounts"\]` in Auditing/);
    await simulate({ class: Marked, command, runs: 1 });
  });

void test("a deploy that changes past commands is reported", async () => {
  class Doubling extends Counter {
    override apply(amount: number): number {
      return super.apply(2 * amount);
    }
  }
  assert.match((await failure({ deploy: { class: Doubling, command } })).message, /disagree/);
});

void test("a changed initializer of a field that save omits is reported", async () => {
  class Bonus extends Counter {
    bonus = 100;
    override apply(amount: number): number {
      return super.apply(amount + (this.total ? 0 : this.bonus));
    }
  }
  class Lower extends Bonus {
    static override version = 2;
    override bonus = 20;
  }
  const found = await failure({ class: Bonus, deploy: { class: Lower, command }, runs: 1 });
  assert.match(found.message, /command 1, 1, disagree.* 101 and then 21/);
});

void test("a changed initializer of a saved field does no harm, and is named", async (t) => {
  class Rich extends Counter {
    static override version = 2;
    override total = 20;
  }
  const warn = t.mock.method(console, "warn", () => undefined);
  await simulate({ class: Counter, command, deploy: { class: Rich, command }, runs: 1 });
  assert.match(warn.mock.calls[0]!.arguments[0], /initializer: state was first 0 and then 20/);
});

void test("a restore that misreads the old form is reported at every seed", async () => {
  class Names extends Replicated<number> {
    static version = 1;
    names = new Set<number>();
    apply(name: number): void {
      this.names.add(name);
    }
    save(): unknown {
      return this.names;
    }
    restore(saved: unknown, _version: number): void {
      this.names = new Set(saved as Set<number>);
    }
  }
  const next = (readsOldForm: boolean) =>
    class extends Names {
      static override version = 2;
      override save(): unknown {
        return { names: this.names };
      }
      override restore(saved: { names: unknown }, version: number): void {
        super.restore(readsOldForm && version < 2 ? saved : saved.names, version);
      }
    };
  const run = (Next: typeof Names, seed: number) =>
    simulate({ class: Names, command, deploy: { class: Next, command }, seed, runs: 1 });
  for (const seed of [1, 2, 3]) await assert.rejects(run(next(false), seed), /snapshot: state/);
  await run(next(true), 1);
});

for (const [company, everyMs] of Object.entries({ alone: 0, "beside a frequent one": 30_000 }))
  void test(`a bug in the second run of a daily timer is reported ${company}`, async () => {
    const DAY_MS = 86_400_000;
    class Daily extends Counter {
      override apply(amount: number, time = 0): number {
        if (amount === -1 || !this.total) this.proposeAt(time + DAY_MS, -1);
        if (everyMs && (!amount || !this.total)) this.proposeAt(time + everyMs, 0);
        return super.apply(amount === -1 ? 1e6 : amount);
      }
    }
    const invariant = (counter: Counter) => counter.total < 2e6;
    assert.match((await failure({ class: Daily, invariant, runs: 1 })).message, /fails after -1/);
  });

void test("a run continues if a timer raises the version before the first rollback", async () => {
  let roseEarly = false;
  class Ticking extends Counter {
    override apply(amount: number, time = 0, version = 0): number {
      // The first command starts timers, which add 0, and fall due while the next class is deployed.
      if (!this.total) for (let i = 1; i <= 20; i++) this.proposeAt(time + 100 * i, 0);
      roseEarly ||= !amount && this.total === 1 && version === 2;
      return super.apply(amount && 1);
    }
  }
  class Next extends Ticking {
    static override version = 2;
  }
  // A timer raises the version only if the log is long.
  let commands = 0;
  const command = () => (commands++ ? 1 : ("x".repeat(40_000) as never));
  await simulate({ class: Ticking, command, deploy: { class: Next, command }, runs: 1 });
  assert.ok(roseEarly, "the run has not reached this situation");
});

void test("a broken invariant is reported with the command that broke it", async () => {
  const { message, steps } = await failure({ invariant: (counter) => counter.total < 3 });
  assert.match(message, /^seed 1: the invariant fails/);
  assert.match(steps.at(-1)!, /command 3/);
});

void test("an error in the workload is reported", async () => {
  const { message } = await failure({ command: () => assert.fail("no command") });
  assert.match(message, /no command/);
});

void test("invalid options are refused", async () => {
  for (const wrong of [{ class: Map }, { command: undefined }, { deploy: {} }, { seeds: 1 }])
    await assert.rejects(simulate({ class: Counter, command, ...wrong } as never), TypeError);
});
