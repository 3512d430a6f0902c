// Random statements that await, with both storage APIs, transactions and the runtime's own work.

import { DISTANT_TIMES, DUE_TIMES, REFUSED, Statements } from "./statements";

const GZIP = 'new Blob(["x".repeat(9000)]).stream().pipeThrough(new CompressionStream("gzip"))';
/** workerd finishes each of these in a later task, and not while a section is running. */
const SLOW_WORK = [`new Response(${GZIP}).arrayBuffer()`, `${GZIP}.pipeTo(new WritableStream())`];
const WORK = [...SLOW_WORK, "null", 'crypto.subtle.digest("SHA-256", new Uint8Array(9))'];
const OPTIONS = ["", "", "", "", ", { allowConcurrency: true, noCache: true }", ", null", ", 1"];

const note = (expression: string) => `log.push(show(await ${expression}));`;

export class AsyncStatements extends Statements {
  /** In a plain object, an alarm that is due would ring in the middle of the method. */
  override alarmTimes = DISTANT_TIMES;
  /** Whether the statement is part of a synchronous one. */
  private isNested = false;

  /** Returns statements that can only end a method, because of what goes on after them. */
  epilogue(): string {
    const { random } = this;
    const work = `(async () => {
      await ${random.pick(WORK)};
      await storage.put("unawaited", ((await storage.get("unawaited")) ?? 0) + 1);
    })()`;
    return random.pick([
      ...["", "", ""],
      `this.unawaited.push(${work});`,
      `this.unawaited.push(${work}); this.ctx.waitUntil(this.unawaited.at(-1));`,
      `await storage.setAlarm(${random.pick(DUE_TIMES)});`,
      // It creates the tables again at once; see `compare` in worker.ts.
      `const own = await storage.list({ prefix: "~" });
        await storage.deleteAll();
        ${note("storage.list()")} ${note("storage.getAlarm()")}
        await storage.put(Object.fromEntries(own));
        await storage.setAlarm(4e12);`,
    ]);
  }

  protected override simple(): string {
    const { random } = this;
    if (this.isNested || random.chance(0.3)) return super.simple();
    if (this.risk(0.012)) return `await ${random.pick(WORK)}; ${random.pick(REFUSED)};`;
    if (random.chance(0.15)) return `await ${random.pick(WORK)};`;
    const keys = () => `[${this.several(4, () => this.key())}]`;
    const entry = () => `[${this.key()}]: ${this.storedValue()}`;
    // `put` takes an object for its entries, and a function is no value that can be stored.
    const singleKey = () => this.key().replace(/^{ toString.*/, "{}");
    const call = random.pick([
      () => `put(${singleKey()}, ${this.storedValue()}${random.pick(OPTIONS)})`,
      () => `put({ ${this.several(3, entry)} }${random.pick(OPTIONS)})`,
      () => `get(${this.key()}${random.pick(OPTIONS)})`,
      () => `get(${keys()})`,
      () => `delete(${this.key()}${random.pick(OPTIONS)})`,
      () => `delete(${keys()})`,
      () => `list(${this.listOptions()})`,
      () => random.pick(["get()", "delete()", 'put("a")', "put()", "get([])", "put({})"]),
      () => "getAlarm()",
    ])();
    // This shows whether an error is thrown, or rejects the promise.
    return note(`storage.${call}.catch((error) => "rejected " + showError(error))`);
  }

  protected override compound(depth: number): string {
    const { random } = this;
    if (this.isNested || random.chance(0.3)) return this.synchronous(depth);
    const ending = () =>
      random.pick([
        () => this.thrown(),
        () => `return ${this.value(0)};`,
        () =>
          `storage.rollback(); kv.put("after", 1); ${random.pick(["", 'await storage.get("a");'])}`,
        () => "await storage.deleteAll();",
      ])();
    const transaction = () => `this.ctx.storage.transaction(async (storage) => {
      ${this.block(depth)}\n${ending()} })`;
    // An error would reset the object.
    const section = () => `this.ctx.blockConcurrencyWhile(async () => {
      try { ${this.block(depth)} } catch (error) { return showError(error); } })`;
    const outside = () => `${random.pick(SLOW_WORK)}.then(() => kv.put("outside", log.length))`;
    const all = (...works: string[]) =>
      note(`Promise.allSettled([${works}]).then((all) => all.map(({ status }) => status))`);
    return random.pick([
      () => note(transaction()),
      () => note(transaction()),
      () => note(section()),
      () => all(transaction(), random.pick([transaction, section])(), "log.push('first')"),
      () => all(outside(), transaction()),
      () => `const ended = await this.ctx.storage.transaction(async (storage) => storage);
        await ended.get("a");`,
    ])();
  }

  private synchronous(depth: number): string {
    const { isNested } = this;
    this.isNested = true;
    const text = super.compound(depth);
    this.isNested = isNested;
    return text;
  }
}
