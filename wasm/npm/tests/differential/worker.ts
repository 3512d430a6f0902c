// Runs each generated class as a plain Durable Object and through `replicate`, and compares the two.

import { group, replicate, stub } from "@synodlab/synod";
import { show, showError, showMessage } from "./show";

export { distinct, mutate, show, showError, showMessage } from "./show";

interface Context {
  id: object;
  abort(): void;
  storage: {
    getAlarm(): Promise<number | null>;
    setAlarm(time: number): void;
    deleteAlarm(): void;
    kv: { put(key: string, value: unknown): void; delete(key: string): void };
  };
}
type Class = new (ctx: Context, env: object) => { ctx: Context; alarm?(info: object): unknown };
type Remote = Record<string, (...args: unknown[]) => Promise<unknown>>;

interface Namespace {
  idFromName(name: string): object;
  getByName(name: string): Remote;
}

interface Program {
  create(): Class;
  calls: { method: string; args(): unknown[]; refusable: boolean }[];
}

interface Report {
  compared: number;
  refused: number;
  rings: number;
  difference?: string;
}

const REFUSAL =
  /^TypeError: (a replicated class cannot use .+: .+|argument \d+ of \w+ cannot be sent)/;
const GROUP_FAILURE = /^(Group|Unavailable)Error|nothing was changed$/;
const ALARM_TIMEOUT_MS = 20_000;
/** The generated alarms are either due at once, or at least this late. */
const DISTANT = 4e12;

/** The class of each object, by its ID, because all objects share one namespace. */
const classes = new Map<string, new (ctx: Context, env: object) => object>();
let delivered = 0;

globalThis.fetch = async () => new Response(String(++delivered));

async function waitUntil(what: string, isTrue: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + ALARM_TIMEOUT_MS;
  while (!(await isTrue())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await new Promise((resume) => setTimeout(resume, 20));
  }
}

/** RPC reports a thrown value that is not an error in its own words, so only the failure counts. */
function showRejection(error: Error): string {
  return error.message.startsWith("own") ? showError(error) : "threw";
}

function showResult(result: unknown): string | Promise<string> {
  return result instanceof Response ? showMessage(result) : show(result);
}

function checkEqual(what: string, plain: unknown, wrapped: unknown): void {
  const [expected, actual] = [String(plain), String(wrapped)];
  if (expected === actual) return;
  let same = 0;
  while (expected[same] === actual[same]) same++;
  const excerpt = (text: string) => text.slice(Math.max(0, same - 150), same + 150);
  throw new Error(`${what}\n  plain:   ${excerpt(expected)}\n  wrapped: ${excerpt(actual)}`);
}

/** Whether a plain object's alarm is neither due, nor running, nor about to be retried. */
async function isAlarmQuiet(plain: Remote): Promise<boolean> {
  if (Number((await plain.alarmTime!()) ?? DISTANT) < DISTANT) return false;
  // The runtime also hides an alarm that it has begun to run. This call comes after its start.
  return !(await plain.awaitsRetry!());
}

/** The plain object cannot have the group's name, because the group would refuse to hide its data. */
function twinOf(name: string): string {
  return `${name} unwrapped`;
}

function register(objects: Namespace, name: string, Class: Class): void {
  class Plain extends Class {
    #awaitsRetry = false;

    override async alarm(info: object): Promise<void> {
      this.#awaitsRetry = true;
      await super.alarm!(info);
      this.#awaitsRetry = false;
    }

    awaitsRetry(): boolean {
      return this.#awaitsRetry;
    }

    alarmTime(): Promise<number | null> {
      return this.ctx.storage.getAlarm();
    }
  }
  const Wrapped = replicate(Class);
  classes.set(String(objects.idFromName(twinOf(name))), Plain);
  for (const suffix of ["", "/0", "/1", "/2"])
    classes.set(String(objects.idFromName(name + suffix)), Wrapped);
}

async function compare(objects: Namespace, name: string, program: Program, report: Report) {
  // SQLite ends all open iterators if it rolls back in the call that has created a table.
  await objects.getByName(twinOf(name)).createTables!();
  await objects.getByName(twinOf(name)).evict!().catch(() => undefined);

  const Class = program.create();
  register(objects, name, Class);
  const plain = objects.getByName(twinOf(name));
  const wrapped = stub<Remote>(objects, name, { timeoutMs: 30_000 });

  for (const [i, { method, args, refusable }] of program.calls.entries()) {
    let refusal: string | undefined;
    const actual = await wrapped[method]!(...args()).then(showResult, (error) => {
      if (REFUSAL.test(String(error))) refusal = String(error);
      // These come from the group, and must not pass for a throw of the method.
      if (GROUP_FAILURE.test(String(error))) throw error;
      return showRejection(error);
    });
    const what = `call ${i}, with ${args}, of ${Class.prototype[method]}`;
    // The plain object skips this call, so later results show whether it has changed anything.
    if (refusal) {
      if (!refusable) throw new Error(`${what}\n  was needlessly refused: ${refusal}`);
      report.refused++;
      continue;
    }
    const run = async () => plain[method]!(...args());
    checkEqual(what, await run().then(showResult, showRejection), actual);
    await plain.finishWork!();
    report.compared++;

    await waitUntil(`the plain alarm after ${what}`, () => isAlarmQuiet(plain));
    const rings = Number(await plain.rings!());
    if (rings > report.rings)
      await waitUntil(`the alarm after ${what}`, async () => (await wrapped.rings!()) === rings);
    report.rings = rings;
  }

  checkEqual("the stored keys", await plain.entries!(), await wrapped.entries!());
  const { state } = JSON.parse(await group(objects, name).export());
  checkEqual("the alarm", await plain.alarmTime!(), state.alarm?.at ?? null);
}

export function createWorker(Base: Class, Sender: Class, programs: Record<string, Program>) {
  /** The class of every object that has no generated one. */
  class Helper extends Base {
    async createTables(): Promise<void> {
      const { storage } = this.ctx;
      storage.kv.put("unused", 1);
      storage.kv.delete("unused");
      if (await storage.getAlarm()) return;
      storage.setAlarm(DISTANT);
      storage.deleteAlarm();
    }

    evict(): void {
      this.ctx.abort();
    }

    override alarm(): void {}

    deliver(): void {
      delivered++;
    }

    fetch(): Response {
      return new Response(String(++delivered));
    }
  }

  class Locks extends Base {
    constructor(ctx: Context, env: object) {
      super(ctx, env);
      // biome-ignore lint/correctness/noConstructorReturn: the runtime then uses the other object
      return new (classes.get(String(ctx.id)) ?? Helper)(ctx, env) as Locks;
    }
  }

  async function serve(objects: Namespace, path: string): Promise<unknown> {
    if (path === "delivered") return delivered;
    if (path === "send") {
      register(objects, "sender", Sender);
      return objects.getByName(twinOf("sender")).send!();
    }
    const report: Report = { compared: 0, refused: 0, rings: 0 };
    await compare(objects, path, programs[path]!, report).catch((error) => {
      report.difference = String(error);
    });
    return report;
  }

  const handler = {
    async fetch(request: Request, env: { OBJECTS: Namespace }): Promise<Response> {
      return Response.json(await serve(env.OBJECTS, new URL(request.url).pathname.slice(1)));
    },
  };
  return { Locks, handler };
}
