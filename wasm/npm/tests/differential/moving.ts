// Wraps a generated class while it is deployed, and then rolls back, or imports its object and later
// moves it out. A twin that stays plain gets the same calls, and must have the same keys and alarm.

import { group, stub } from "@synodlab/synod";
import {
  awaitRings,
  checkEqual,
  classes,
  createTables,
  DISTANT,
  isAlarmQuiet,
  type Namespace,
  type Program,
  type Remote,
  type Report,
  register,
  showRejection,
  showResult,
  twinOf,
  waitUntil,
} from "./objects";

const DUE_MS = 500;

async function requireFailure(what: string, call: Promise<unknown>, expected: RegExp) {
  const ending = await call.then(() => "a success", String);
  if (!expected.test(ending)) throw new Error(`${what} has ended in ${ending}`);
}

/** Makes the same calls to both objects. Returns the number of times that the alarm has rung. */
async function callBoth(twin: Remote, other: Remote, calls: Program["calls"], rings: number) {
  for (const { method, args } of calls) {
    const what = `the call of ${method} with ${args} around the move`;
    const results: string[] = [];
    for (const object of [twin, other]) {
      const run = async () => object[method]!(...args());
      results.push(await run().then(showResult, showRejection));
      await object.finishWork!();
    }
    checkEqual(what, results[0], results[1]);
    rings = await awaitRings(twin, other, what, rings);
  }
  return rings;
}

export async function compareMove(objects: Namespace, program: Program, report: Report) {
  const { after, alarm, rollsBack } = program.move;
  const name = crypto.randomUUID();
  // A restart breaks the stubs of an object.
  const [twin, plain] = [twinOf(name), name].map((name) => () => objects.getByName(name)) as [
    () => Remote,
    () => Remote,
  ];
  for (const object of [name, twinOf(name)]) await createTables(objects, object);
  const { Plain, Wrapped } = register(objects, name, program.create());
  const deploy = async (Class: typeof Plain | typeof Wrapped, time?: number) => {
    const object = plain();
    await object.rings!().catch(() => undefined); // starts it with the present class
    classes.set(String(objects.idFromName(name)), Class);
    await object.restart!(time).catch(() => undefined);
  };

  classes.set(String(objects.idFromName(name)), Plain);
  const calls = program.calls.filter(({ refusable }) => !refusable);
  await Promise.all([twin().rings!(), plain().rings!()]);
  let rings = await callBoth(twin(), plain(), calls.slice(0, after), 0);
  await waitUntil("the alarm before the move", () => isAlarmQuiet(plain()));

  // The replicas have the new code first.
  const hasty = { timeoutMs: 300 };
  await requireFailure("a call", stub<Remote>(objects, name, hasty).rings!(), /Unavailable/);
  await requireFailure(
    "an import",
    group(objects, name, hasty).importPlainObject(),
    /Unavailable/,
  );

  const time = { due: Date.now() + DUE_MS, distant: DISTANT, unchanged: undefined }[alarm];
  await deploy(Wrapped, time);
  await twin().restart!().catch(() => undefined);
  if (time) await twin().setAlarm!(time);
  const options = { timeoutMs: 30_000 };
  const wrapped = stub<Remote>(objects, name, options);
  await requireFailure("a call before the import", wrapped.rings!(), /importPlainObject/);
  if (alarm === "due") {
    await new Promise((resume) => setTimeout(resume, 2 * DUE_MS));
    report.keptAlarms++;
  }

  if (rollsBack) await deploy(Plain);
  else await group(objects, name, options).importPlainObject();
  const moved = rollsBack ? plain() : wrapped;
  rings = await awaitRings(twin(), moved, "the move", rings);
  if (rollsBack) await waitUntil("the alarm after the move", () => isAlarmQuiet(moved));
  checkEqual("the keys after the move", await twin().entries!(), await moved.entries!());

  const movedAlarm = rollsBack
    ? await moved.alarmTime!()
    : (JSON.parse(await group(objects, name, options).export()).state.alarm?.at ?? null);
  checkEqual("the alarm after the move", await twin().alarmTime!(), movedAlarm);
  rings = await callBoth(twin(), moved, calls.slice(after, after + 3), rings);
  if (rollsBack) return;

  await group(objects, name, options).moveOut();
  await deploy(Plain);
  await twin().restart!().catch(() => undefined);
  checkEqual("the keys after the move out", await twin().entries!(), await plain().entries!());
  checkEqual(
    "the alarm after the move out",
    await twin().alarmTime!(),
    await plain().alarmTime!(),
  );
  await callBoth(twin(), plain(), calls.slice(after + 3, after + 6), rings);
}
