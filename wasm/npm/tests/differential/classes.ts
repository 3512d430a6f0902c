// Generates the source text of a random Durable Object class, and of calls to it. Each method notes
// what it observes in `log`, which it returns. The keys that begin with "~" are the class's own
// bookkeeping, which random statements leave alone.

import type { Random } from "../../src/testing/random";
import { Expressions } from "./expressions";

const METHODS = 10;
const CALLS = 30;

/** Each of these delivers one message when a plain object runs it. */
export const SENDS = [
  'fetch("data:,")',
  'globalThis.fetch("data:,")',
  'this.env.OBJECTS.getByName("mailbox").deliver()',
  'this.objects.getByName("mailbox").fetch("https://mailbox.invalid")',
  'importedEnv.OBJECTS.getByName("mailbox").deliver()',
  'this.ctx.exports.Locks.getByName("mailbox").deliver()',
];
const REFUSED = [
  ...SENDS,
  'setTimeout(() => fetch("data:,"))',
  'this.ctx.storage.sql.exec("SELECT 1")',
  'this.ctx.storage.put("a", 1)',
  'this.ctx.storage.get("a")',
  "this.ctx.storage.deleteAll()",
  "this.ctx.storage.getAlarm()",
  "this.ctx.storage.transaction(async () => {})",
  "this.ctx.blockConcurrencyWhile(async () => {})",
  "this.ctx.acceptWebSocket(new WebSocketPair()[0])",
  "this.ctx.getWebSockets()",
  ...["0", "-1", "NaN", '"soon"', ""].map((time) => `this.ctx.storage.setAlarm(${time})`),
];
const ERRORS = ["Error", "TypeError", "RangeError", "SyntaxError", "ReferenceError", "URIError"];
const ODD_THROWS = ["undefined", "null", "0", '"text"', "1n", "{ code: 1 }", "[]", "new Map()"];
/** The first times are due at once, and the others long after the test. */
const ALARM_TIMES = ["1", "Date.now()", "4e12", "4e12 + 1.5", "new Date(4.1e12)"];

class Statements extends Expressions {
  /** An alarm that sets itself again would never end, and a constructor may run at any time. */
  setsAlarm = true;

  block(depth: number): string {
    return this.several(4, () => this.statement(depth)).join("\n");
  }

  thrown(): string {
    const { random } = this;
    if (random.chance(0.4)) return `throw ${random.pick(ODD_THROWS)};`;
    return `throw new ${random.pick(ERRORS)}("own error 😀");`;
  }

  private statement(depth: number): string {
    const text = depth && this.random.chance(0.35) ? this.compound(depth - 1) : this.simple();
    if (this.random.chance(0.15)) return `{ ${text} }`;
    return `try { ${text} } catch (error) { log.push(showError(error)); }`;
  }

  private simple(): string {
    const { random } = this;
    if (this.risk(0.012)) return `${random.pick(REFUSED)};`;
    if (this.setsAlarm && random.chance(0.03))
      return `this.ctx.storage.setAlarm(${random.pick(ALARM_TIMES)});`;
    if (random.chance(0.01)) return "this.ctx.storage.deleteAlarm();";
    const note = (expression: string) => `log.push(show(${expression}));`;
    const put = () => note(`kv.put(${this.key()}, ${this.storedValue()})`);
    const list = () => note(`[...kv.list(${this.listOptions()})]`);
    return random.pick([
      ...[put, put, put, list, list],
      () => note(`kv.get(${this.key()})`),
      () => note(`kv.delete(${this.key()})`),
      () => note(`kv.${random.pick(["get()", "delete()", 'put("a")', "put()"])}`),
      () => note(`kv.put(${this.key()}, argument)`),
      () => note("[this.ctx.id.name, String(this.ctx.id), this.label, this.first()]"),
      () => note(`kv.list(${this.listOptions()}).map(([key]) => key).take(2).toArray()`),
      () => `const [key, value] = [${this.key()}, ${this.storedValue()}];
        kv.put(key, value); mutate(value); mutate(kv.get(key)); ${note("kv.get(key)")}`,
      () => `const key = ${this.key()}; kv.put(key, mutate(kv.get(key)));`,
      () => `for (const [, value] of kv.list()) mutate(value);`,
    ])();
  }

  private compound(depth: number): string {
    const { random } = this;
    const ending = () => (random.chance(0.5) ? this.thrown() : `return ${this.value(0)};`);
    return random.pick([
      () => `log.push(show(this.ctx.storage.transactionSync(() => {
        ${this.block(depth)}\n${ending()} })));`,
      () => `let steps = 0;
        for (const [key, value] of distinct(kv.list(${this.listOptions({ limited: false })}))) {
          log.push(show([key, value]));
          if (++steps > 5) break;
          if (key.startsWith("~")) continue;
          ${random.pick(["kv.delete(key);", "kv.put(key, steps);", 'kv.put(key + "a", 1);', ""])}
          ${random.chance(0.5) ? this.statement(0) : ""}
        }`,
      () => `for (const [key] of kv.list(${this.listOptions()}))
        if (!key.startsWith("~")) log.push(key, kv.delete(key));`,
      () => `const rows = distinct(kv.list(${this.listOptions({ limited: false })}));
        ${random.pick(["", "rows.next();", "for (const row of rows) break;", "[...rows];"])}
        ${this.statement(depth)}
        log.push(show(rows.next()), show([...rows]));`,
    ])();
  }
}

const PRELUDE = "const { kv } = this.ctx.storage; const log = [];";

function method(random: Random, name: string): { text: string; refusable: boolean } {
  const source = new Statements(random);
  const body = source.block(2);
  const ending = source.risk(0.01)
    ? "return Promise.resolve(log);"
    : random.pick([
        () => "return log;",
        () => "return [log, show(argument), arguments.length];",
        () => "return [log, argument];",
        () => `return [log, ${source.value()}];`,
        () => `kv.put("log", log); return ${source.value()};`,
        () => `kv.put("log", log); ${source.thrown()}`,
      ])();
  const text = `${name}(argument) { ${PRELUDE} log.push(this.count());\n${body}\n${ending} }`;
  return { text, refusable: source.refusable };
}

/** Returns statements that are never refused, and that store what they observe under a key. */
function unattended(random: Random, key: string): string {
  const source = new Statements(random, true);
  source.setsAlarm = false;
  return `try { ${source.block(1)} } catch (error) { log.push(showError(error)); }
    kv.put("${key}", log);`;
}

/** Returns the text of a Program; see worker.ts. A later `release` migrates the stored keys. */
export function program(random: Random, release: number): string {
  const methods = Array.from({ length: METHODS }, (_, i) => method(random, `method${i}`));
  const texts = methods.map(({ text }) => text);
  const calls = Array.from({ length: CALLS }, () => {
    const source = new Expressions(random);
    const index = random.below(METHODS);
    const name = random.chance(0.04) ? random.pick(["count", "missing"]) : `method${index}`;
    const args = random.chance(0.2) ? [] : source.several(2, () => source.value());
    const refusable = source.refusable || methods[index]!.refusable;
    return `{ method: "${name}", args: () => [${args}], refusable: ${refusable} }`;
  });
  const migration = unattended(random, "migration");
  const alarm = unattended(random, "alarm");
  // If a handler deletes its alarm and throws, workerd passes off the next alarm as the retry.
  const alarmThrows = random.chance(0.1) && !alarm.includes("deleteAlarm");
  return `{ calls: [${calls.join(",\n")}], create() {
    class Base extends DurableObject {
      #calls = this.ctx.storage.kv.get("~calls") ?? 0;
      objects = this.env.OBJECTS;
      count = () => this.#increment();
      #increment() { this.ctx.storage.kv.put("~calls", ++this.#calls); return this.#calls; }
      get label() { return "call " + this.#calls; }
      first() { return this.ctx.storage.kv.get("a"); }
      rings() { return this.ctx.storage.kv.get("~rings") ?? 0; }
      entries() { return show([...this.ctx.storage.kv.list()]); }
      method${METHODS - 1}() { return "overridden"; }
      ${texts.slice(0, METHODS / 2).join("\n")}
    }
    return class Generated extends Base {
      constructor(ctx, env) {
        super(ctx, env);
        ${PRELUDE}
        if (kv.get("~release") === ${release}) return;
        for (const [key, value] of [...kv.list({ prefix: "b" })]) kv.put("c" + key, [value]);
        ${migration}
        kv.put("~release", ${release});
      }
      first() { return [super.first()]; }
      alarm({ retryCount, isRetry, scheduledTime }) {
        ${PRELUDE}
        log.push(this.count(), retryCount, isRetry, isRetry && Date.now() - scheduledTime > 1000);
        ${alarm}
        if (${alarmThrows} && this.rings() === 0 && !isRetry) throw new Error("own error");
        kv.put("~rings", this.rings() + 1);
      }
      ${texts.slice(METHODS / 2).join("\n")}
    };
  } }`;
}
