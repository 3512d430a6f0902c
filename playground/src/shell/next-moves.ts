// The buttons with which a visitor builds a run: one for each broadcast, slow disk and proposer.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { withKeyword } from "../engine/statements";
import { type Group, type Message, waitingGroups } from "../model/deliveries";
import { condition } from "../model/navigation";
import { listOf, staysOut } from "../model/reasons";
import { hasSlowDisks, unsyncedNodes } from "../model/slow-disks";
import type { SettingsApp } from "../panels/settings-form";
import { oncePerDoubleClick } from "../ui/double-click";
import { icon } from "../ui/icons";
import { isExercise, isSolved } from "./exercise";
import { logMoves } from "./log-moves";
import {
  addBroadcast,
  addStep,
  deliver,
  enqueue,
  isBuilding,
  isOpenEnded,
  isOwnRun,
  startOver,
} from "./moves";
import { requestVerb, suggestedValue } from "./run-forms";
import { answerSoFar, stepsSoFar } from "./take-over";

/** Once this many groups of messages are listed, those of older proposals are folded. */
const MAX_GROUPS = 4;

const CONTINUED_TITLE = "A library scenario, continued by hand";

/**
 * Renders the buttons. No click may move the button that was clicked, or its neighbors. The
 * buttons that are always there therefore come first, and those that are used up are disabled.
 */
export function nextMoves(app: App): TemplateResult {
  if (!isBuilding(app)) return invitation(app);
  const { shown, folded } = groupsOf(app);
  // The newest message continues the story, so its button stands out.
  const newest = Math.max(...shown.map(({ waiting }) => waiting.at(-1)!.send));
  const needsMove = !isSolved(app);
  const needsStart = needsMove && !shown.length;
  const buttons = (group: Group) =>
    deliveryButtons(app, group, needsMove && group.waiting.at(-1)!.send === newest);
  const hasClients = app.run.state.describe!.nodes.some(({ roles }) => roles.includes("client"));
  const firstAction = hasClients
    ? "a client to type a command"
    : "a proposer to choose its value";
  const older = html`<details class="older">
    <summary>Older messages in flight (${folded.flatMap((g) => g.waiting).length})</summary>
    <div class="next-moves">${folded.map(buttons)}</div>
  </details>`;
  return html`<div class="next-moves" role="group" aria-label="Next steps">
      ${proposalButtons(app, needsStart)} ${logMoves(app, needsStart)} ${syncButtons(app)}
      ${shown.map(buttons)}
    </div>
    ${folded.length ? older : nothing}
    ${
      shown.length
        ? invitation(app)
        : hint(`Click ${firstAction}, or any node to crash or restart it.`)
    }`;
}

/** Says what a click in the picture does. */
export function invitation(app: App): TemplateResult {
  const list = (name: string) =>
    html`<button class="jump" aria-haspopup="menu"
      @click=${() => app.openMessageList()}>${name}</button>`;
  if (isBuilding(app))
    return hint(html`Click a message to deliver only that one, or a node to crash or restart it.
      ${list("Delay or drop a message")}`);
  if (isExercise(app)) return hint("This is an earlier moment. Continue the run to add steps.");
  return hint(html`Click a message to deliver, delay or drop it, or a node to crash it.
    ${list("List the messages")}`);
}

function hint(content: unknown): TemplateResult {
  return html`<p class="invitation">${icon("hand")}<span>${content}</span></p>`;
}

/** Whether the run on screen is the visitor's to build, rather than somebody else's to read. */
export function isContinued(app: SettingsApp): boolean {
  // A continued library scenario opens as another run, which has no changes yet.
  const isTakenOver =
    app.run.state.describe?.title === CONTINUED_TITLE && app.counterexamples.askedFrom;
  return isOwnRun(app) || Boolean(isTakenOver && isOpenEnded(app));
}

/** The buttons with which a visitor goes from watching a run to building it. */
export function resumeButtons(app: SettingsApp): TemplateResult | typeof nothing {
  const { trace } = app.run.state;
  if ((isContinued(app) && isBuilding(app)) || !canTakeOver(app)) return nothing;
  const toEnd = html`<button class="act"
    @click=${oncePerDoubleClick(() => app.go(trace.count))}>Continue from the end</button>`;
  return html`<div class="resume">
    <button class="act next" title="Drop the later steps, and deliver the messages yourself"
      @click=${oncePerDoubleClick(() => takeOver(app))}>Continue from here</button>
    ${isContinued(app) ? toEnd : nothing}
  </div>`;
}

/** A library scenario can be continued too, if it answers the visitor's "Can this go wrong?". */
function canTakeOver(app: SettingsApp): boolean {
  const { describe, text, control, case: chosen } = app.run.state;
  const hasVariables = withKeyword(text, "each", chosen).length > 0;
  const isPlain = describe?.schedule === "by-hand" && control < 0 && !hasVariables;
  return isPlain && (isOpenEnded(app) || app.counterexamples.askedFrom !== undefined);
}

function takeOver(app: SettingsApp): void {
  app.player.stop();
  enqueue(app, async () => {
    const { state } = app.run;
    if (isExercise(app)) return await startOver(app, await answerSoFar(state, app.core));
    const title = isOpenEnded(app) ? "" : CONTINUED_TITLE;
    const text = await stepsSoFar(state, app.core, title);
    // At the end of a run there is nothing to drop, so the text alone does not show the takeover.
    app.store.set({ continued: app.run.originalText });
    // Undo could not return to a `case` section, so the library's scenario gets a history entry.
    if (title) return app.counterexamples.open(text, { at: Number.MAX_SAFE_INTEGER });
    await app.session.rewrite(text, "continued by hand", "", { at: "end", from: state.position });
  });
}

function groupsOf(app: App): { shown: Group[]; folded: Group[] } {
  const { layout, trace } = app.run.state;
  const arrows = Array.from({ length: layout?.arrowCount ?? 0 }, (_, i) => layout!.arrow(i));
  const shown: Group[] = [];
  const folded: Group[] = [];
  // The groups of one proposal stay together, or a click could send its result into the fold.
  for (const groups of waitingGroups(trace, arrows))
    (shown.length < MAX_GROUPS ? shown : folded).push(...groups);
  return { shown, folded };
}

function deliveryButtons(app: App, group: Group, isNext: boolean): TemplateResult {
  const narrator = app.run.narrator!;
  const { all, waiting } = group;
  const labelsOf = (messages: Message[]) => [
    ...new Set(messages.map((m) => narrator.label(m.send))),
  ];
  const caption = (label: string, messages: Message[]) => {
    const names = (end: End) => listOf(nodesAt(messages, end).map((n) => narrator.node(n)));
    return html`Deliver ${group.isDelayed ? "the delayed" : ""} <b>${label}</b>
      from ${names("from")} to ${names("to")}`;
  };
  const [first = "", ...others] = labelsOf(waiting);
  const [longest = ""] = labelsOf(all).sort((a, b) => b.length - a.length);
  // A duplicate has the number of its original, and stays for a second click.
  const ids = [...new Set(waiting.map((m) => narrator.trace.message(m.send)))];
  // The invisible caption keeps the button's height while the visible one gets shorter.
  return html`<button class="act delivery ${isNext ? "next" : ""}" @click=${() => deliver(app, ids)}
      data-sends=${waiting.map((m) => m.send).join(" ")}>
      <span>${caption(others.length ? first.replace(/\(.*/, "") : first, waiting)}</span>
      <span class="spacer">${caption(longest, all)}</span>
    </button>
    ${singleDeliveries(app, group)}`;
}

type End = "from" | "to";

/** Returns the senders or the receivers of some messages, in the order of the picture. */
function nodesAt(messages: Message[], end: End): number[] {
  return [...new Set(messages.map((m) => m[end]))].sort((a, b) => a - b);
}

/** In a crowded picture, it is hard to see which of several equal messages belongs to a node. */
function singleDeliveries(app: App, { all, waiting }: Group): TemplateResult | typeof nothing {
  const narrator = app.run.narrator!;
  const ends = (["from", "to"] as const).filter((end) =>
    all.some((m) => m[end] !== all[0]![end]),
  );
  const [end] = ends;
  if (!end || ends.length > 1) return nothing;
  const row = all[0]!.send;
  // With one node left, the button above the row does the same.
  if (nodesAt(waiting, end).length < 2 && !holdsControlInPlace(row)) return nothing;
  const buttons = nodesAt(all, end).map((node) => {
    const isOwn = (m: Message) => m[end] === node;
    const next = waiting.find(isOwn);
    const name = narrator.node(node);
    const label = `Only ${end} ${name}: ${narrator.label((next ?? all.find(isOwn)!).send)}`;
    const act = next && (() => deliver(app, [narrator.trace.message(next.send)]));
    return chip(name, label, act, next?.send);
  });
  return html`<p class="singles" data-row=${row}>or only ${end} ${buttons}</p>`;
}

/** Whether removing a row would remove or move the control that has the pointer or the focus. */
function holdsControlInPlace(row: number): boolean {
  const shown = document.querySelector(`.singles[data-row="${row}"]`);
  if (!shown) return false;
  // After a tap, a touch screen keeps the control in the state `:hover`.
  const used = document.querySelectorAll(".afterword :is(button, summary):is(:hover, :focus)");
  // The controls inside the row also count as following it.
  return [...used].some(
    (control) => shown.compareDocumentPosition(control) & Node.DOCUMENT_POSITION_FOLLOWING,
  );
}

/** Renders a small button. Without an action it looks disabled, but can keep the focus. */
function chip(
  name: string,
  label: string,
  act: (() => void) | undefined,
  send?: number,
): TemplateResult {
  return html`<button aria-label=${label} aria-disabled=${!act} data-sends=${send ?? nothing}
    @click=${act}>${name}</button>`;
}

function proposalButtons(app: App, isNext: boolean): TemplateResult[] {
  const { describe, trace } = app.run.state;
  const canPropose = (n: number) =>
    requestVerb(describe!, n) === "proposes" &&
    condition(trace, trace.count, n) === "up" &&
    !staysOut(app.run.narrator!, n, trace.count);
  const proposers = [...describe!.nodes.keys()].filter(canPropose);
  return proposers.map((n, i) => {
    const step = `${describe!.nodes[n]!.name} proposes ${suggestedValue(app, n)}`;
    return html`<button class="act ${isNext && i === 0 ? "next" : ""}"
      @click=${oncePerDoubleClick(() => addBroadcast(app, step))}>${step}</button>`;
  });
}

function syncButtons(app: App): TemplateResult | typeof nothing {
  const { describe, trace, text } = app.run.state;
  if (!hasSlowDisks(text)) return nothing;
  const unsynced = unsyncedNodes(trace);
  const buttons = describe!.nodes.map(({ name }, n) => {
    const sync = () => addStep(app, `sync ${name}`);
    return chip(name, `Sync ${name}'s disk`, unsynced.includes(n) ? sync : undefined);
  });
  return html`<p class="singles syncs" title="Only a synced write survives a crash">
    Sync the disk of ${buttons}</p>`;
}
