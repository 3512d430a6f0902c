// Random synchronous statements. Each notes what it observes in `log`, and leaves alone the keys that
// begin with "~", which are the class's own bookkeeping.

import { Expressions } from "./expressions";

/** Each of these delivers one message when a plain object runs it. */
export const SENDS = [
  'fetch("data:,")',
  'globalThis.fetch("data:,")',
  'this.env.OBJECTS.getByName("mailbox").deliver()',
  'this.objects.getByName("mailbox").fetch("https://mailbox.invalid")',
  'importedEnv.OBJECTS.getByName("mailbox").deliver()',
  'this.ctx.exports.Locks.getByName("mailbox").deliver()',
];
export const REFUSED = [
  ...SENDS,
  'setTimeout(() => fetch("data:,"))',
  'this.ctx.storage.sql.exec("SELECT 1")',
  "this.ctx.acceptWebSocket(new WebSocketPair()[0])",
  "this.ctx.getWebSockets()",
  ...["0", "-1", "NaN", '"soon"', ""].map((time) => `this.ctx.storage.setAlarm(${time})`),
];
const ERRORS = ["Error", "TypeError", "RangeError", "SyntaxError", "ReferenceError", "URIError"];
const ODD_THROWS = ["undefined", "null", "0", '"text"', "1n", "{ code: 1 }", "[]", "new Map()"];
export const DUE_TIMES = ["1", "Date.now()"];
export const DISTANT_TIMES = ["4e12", "4e12 + 1.5", "new Date(4.1e12)"];

export class Statements extends Expressions {
  /** An alarm that sets itself again would never end, and a constructor may run at any time. */
  alarmTimes = [...DUE_TIMES, ...DISTANT_TIMES];

  block(depth: number): string {
    return this.several(4, () => this.statement(depth)).join("\n");
  }

  thrown(): string {
    const { random } = this;
    if (random.chance(0.4)) return `throw ${random.pick(ODD_THROWS)};`;
    return `throw new ${random.pick(ERRORS)}("own error 😀");`;
  }

  protected statement(depth: number): string {
    const text = depth && this.random.chance(0.35) ? this.compound(depth - 1) : this.simple();
    if (this.random.chance(0.15)) return `{ ${text} }`;
    return `try { ${text} } catch (error) { log.push(showError(error)); }`;
  }

  protected simple(): string {
    const { random } = this;
    if (this.risk(0.012)) return `${random.pick(REFUSED)};`;
    if (this.alarmTimes.length && random.chance(0.03))
      return `this.ctx.storage.setAlarm(${random.pick(this.alarmTimes)});`;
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
      () => note('[this.ctx.id.name.replace(" unwrapped", ""), String(this.ctx.id).length]'),
      () => note("[this.label, this.first()]"),
      () => note(`kv.list(${this.listOptions()}).map(([key]) => key).take(2).toArray()`),
      () => `const [key, value] = [${this.key()}, ${this.storedValue()}];
        kv.put(key, value); mutate(value); mutate(kv.get(key)); ${note("kv.get(key)")}`,
      () => `const key = ${this.key()}; kv.put(key, mutate(kv.get(key)));`,
      () => `for (const [, value] of kv.list()) mutate(value);`,
    ])();
  }

  protected compound(depth: number): string {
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
