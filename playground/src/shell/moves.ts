// Carries out the visitor's actions on the page to read. They run one at a time, so that quick
// clicks all count, and an action that turns out to be impossible is undone with an explanation.

import type { App } from "../app";
import { Deed } from "../engine/core.gen";
import { hasKeyword, statementOf } from "../engine/statements";
import type { GameApp } from "../learn/game";
import { partsOf, withAnswer } from "../model/answer";
import { withoutFinding } from "../model/failure";
import { eventForAction, isBlank, messageEvents, startOfStep } from "../model/navigation";
import { joinDeliveries } from "../model/script-edits";
import { grow, root } from "../state/branches";
import { firstEventOf } from "../state/landing";
import { EMPTY_RUN } from "../state/url-state";
import { isExercise, isPlainRunByHand } from "./exercise";
import { withoutDelivery } from "./postpone";

/** Whether the visitor began this run with "New run". */
export function isNewRun({ run }: App): boolean {
  return run.originalText === EMPTY_RUN;
}

/** Whether anyone may continue the run, because it claims nothing or is an exercise. */
export function isOpenEnded(app: App): boolean {
  const claims = hasKeyword(withoutFinding(app.run.state.text), "expect");
  return claims ? isExercise(app) : isPlainRunByHand(app);
}

/** Whether the visitor has begun such a run, has changed it, or is meant to continue it. */
export function isOwnRun(app: App): boolean {
  const { run } = app;
  // Without a step, a shared run has nothing to read.
  const isEmpty = run.isSettled && isBlank(run.state.trace);
  const isContinued = app.store.state.continued === run.originalText;
  const isBegun = isNewRun(app) || run.state.branch > 0 || isEmpty || isContinued;
  return isExercise(app) || (isOpenEnded(app) && isBegun);
}

/** Whether the visitor is at the end of such a run. As in the game, a click then delivers. */
export function isBuilding(app: App): boolean {
  const { position, trace } = app.run.state;
  const isAtEnd = position >= trace.count || isBlank(trace);
  return isOpenEnded(app) && (isAtEnd || !app.run.isSettled);
}

let queue = Promise.resolve();
let unfinished = 0;

export const isActing = (): boolean => unfinished > 0;

/** Runs an action once the earlier ones have finished. */
export function enqueue(app: App, action: () => Promise<void>): void {
  const meant = app.run.originalText;
  unfinished++;
  app.store.changed();
  queue = queue
    .then(async () => {
      await settled(app);
      if (app.run.originalText === meant) await action(); // otherwise another run has been opened
    })
    .catch((error: Error) => app.session.toast(`The action failed: ${error.message}.`))
    .finally(() => {
      unfinished--;
      app.store.changed();
    });
}

/** Resolves once the actions so far have finished, and their run is on screen. */
export async function afterActions(app: App): Promise<void> {
  await queue;
  // Undo and Redo from the keyboard do not use the queue.
  if (app.store.state.reading && app.run.state.source === "text") await settled(app);
}

async function settled(app: App): Promise<void> {
  while (!app.run.isSettled || app.experiment.waiting > 0)
    await new Promise(requestAnimationFrame);
}

/** Adds a step after an event or, in a run that the visitor is building, at the end. */
async function add(app: App, step: string, event: number, text?: string): Promise<void> {
  const { session } = app;
  const { state } = session.run;
  if (!step) return session.toast("This action is not possible at this point of the run.");
  const isAtEnd = event >= state.trace.count - 1 || isBlank(state.trace);
  if (isBuilding(app) && isAtEnd) return await append(app, [step], text);
  // An earlier action could change the opening steps.
  if (isExercise(app))
    return session.toast(
      "An exercise takes new steps only at its end. Use Undo or “Continue from here” to go back.",
      8000,
    );

  const before = state.branch;
  // Event -1 would mean the end of the run, so an action at the start comes after event 0.
  const after = Math.max(event, 0);
  await session.write(step, after, text);
  const line = `at event ${after} ${step}`;
  const isSkipped = () => state.text.includes(`${line}\n`) && firstEventOf(state, line, 0) < 0;
  await undoIfImpossible(app, before, isSkipped);
}

/** Adds steps at the end of a run that the visitor is building, as one action. */
async function append(app: App, steps: string[], text = app.run.state.text): Promise<void> {
  const { session } = app;
  const { state } = session.run;
  const before = state.branch;
  const events = state.trace.count;

  if (isExercise(app)) {
    const answer = withAnswer(text, [...partsOf(text).answer, ...steps]);
    // A command that the student has typed may be invalid.
    const [error] = (await app.core.parse(answer)).errors;
    if (error) return session.toast(error.text);
    await session.rewrite(answer, steps.at(-1)!, "", { at: "end", from: events });
  } else {
    const earlier = steps.slice(0, -1).map((step) => `${step}\n`);
    await session.write(steps.at(-1)!, -1, text + earlier.join(""));
  }
  await undoIfImpossible(app, before, () => state.trace.count === events);
}

/**
 * Undoes the action that has led away from the branch `before`, if it has failed. A step can also
 * be skipped without an error, such as a delivery to a paused node.
 */
async function undoIfImpossible(
  app: App,
  before: number,
  isSkipped: () => boolean,
): Promise<void> {
  const { session } = app;
  const { state } = session.run;
  await settled(app);
  if (state.branch === before || !app.store.state.reading) return;
  const error = state.errors[0]?.text.replaceAll("`", "");
  if (!error && !isSkipped()) return;
  await session.undo();
  session.toast(
    `That is not possible at this point of the run${error ? `: ${error}` : ""}.`,
    8000,
  );
}

/** Shows the end of a run with fewer steps. Undo or Redo brings the others back. */
export async function startOver(app: App, text: string): Promise<void> {
  // A run that was just opened has no history to go back in.
  if (app.run.state.branches.length) await app.session.undoAll(text);
  else await app.session.rewrite(text, "a new start", "");
  await settled(app);
  app.go(app.run.state.trace.count);
}

/** Replaces the run by another kind of run. Undo brings it back. */
export async function switchRun(app: App, text: string): Promise<void> {
  await app.session.switchTo(text);
  await settled(app);
  app.go(app.run.state.trace.count);
}

/** Undoes the last action. An answer that was opened without its history loses its last step. */
export async function undo(app: App): Promise<void> {
  if (app.session.canUndo || !isExercise(app)) return await app.session.undo();
  const { text, position, branches } = app.run.state;
  const { answer } = partsOf(text);
  // A quick click may have been queued before the last step was removed.
  if (!answer.length) return;

  // The shorter answer gets no parent, so that the next Undo removes another step.
  const shorter = withAnswer(text, answer.slice(0, -1));
  const known = branches.length ? branches : root(text, position).branches;
  const tree = grow({ branches: known, branch: -1 }, shorter, "one step fewer", 0);
  app.run.set({ branches: tree.branches });
  await startOver(app, shorter);
}

/** Adds a step at the current moment. */
export function addStep(app: App, step: string): void {
  enqueue(app, () => add(app, step, app.run.state.position - 1));
}

/** Adds a step that sends messages, and moves the focus to the button that delivers them. */
export function addBroadcast(app: App, step: string): void {
  addStep(app, step);
  // The keyboard continues with the new broadcast, so that Enter alone completes the ballot.
  enqueue(app, async () => {
    await new Promise(requestAnimationFrame);
    document
      .querySelector<HTMLElement>(".next-moves:focus-within .delivery")
      ?.focus({ preventScroll: true });
  });
}

export function actOnNode(app: App, deed: Deed, node: number): void {
  if (!app.store.state.reading)
    return void app.session.act(deed, app.run.state.position - 1, node);
  enqueue(app, async () => {
    const event = app.run.state.position - 1;
    await add(app, await app.core.statement(deed, Math.max(event, 0), node), event);
  });
}

/** Returns the event after which an action on a message must run. */
function momentFor(app: App, message: number): number {
  const { trace, position } = app.run.state;
  const { sent, ended } = messageEvents(trace, message);
  const event = eventForAction(sent, ended, position);
  // Nothing can interrupt a step, so the action must precede the one that delivers the message.
  return ended < 0 ? event : Math.max(sent, Math.min(event, startOfStep(trace, ended) - 1));
}

export function actOnMessage(app: App, deed: Deed, message: number): void {
  // A lesson recognizes its run by the text, so its steps must stay as they are.
  const postpones = deed === Deed.Hold && !app.lessons.here && !app.session.isTyping;
  if (!app.store.state.reading && !postpones)
    return void app.session.act(deed, momentFor(app, message), message);
  enqueue(app, async () => {
    const event = momentFor(app, message);
    const text = postpones ? await withoutDelivery(app.run.state, app.core, message) : undefined;
    await add(app, await app.core.statement(deed, event, message), event, text);
  });
}

/** Makes a message of a timed run arrive later. As in Play, it is held, so the picture shows it. */
export function delayBy(app: App, message: number, ms: number): void {
  enqueue(app, async () => {
    const { trace } = app.run.state;
    const event = momentFor(app, message);
    const due = trace.at(Math.max(event, messageEvents(trace, message).ended));
    const hold = await app.core.statement(Deed.Hold, event, message);
    const selector = statementOf(hold).args.join(" ");
    const step = hold && `hold every ${selector} until ${Math.ceil(due / 1000) + ms}ms`;
    await add(app, step, event, await withoutDelivery(app.run.state, app.core, message));
  });
}

/** Delivers a clicked message in the game or in a run being built, and returns whether it did. */
export function deliverOnClick(app: GameApp, message: number): boolean {
  // The diagram also shows the messages that have already arrived.
  if (!isBuilding(app) || messageEvents(app.run.state.trace, message).ended >= 0)
    return app.game.deliver(message);
  deliver(app, [message]);
  return true;
}

/** Delivers messages at the end of a run that the visitor is building, as one action. */
export function deliver(app: App, messages: number[]): void {
  enqueue(app, async () => {
    const event = app.run.state.trace.count - 1;
    const statements = await Promise.all(
      messages.map((m) => app.core.statement(Deed.Deliver, event, m)),
    );
    // The second half of a double click finds its message already delivered.
    const steps = joinDeliveries(statements.filter(Boolean));
    if (steps.length) await append(app, steps);
  });
}
