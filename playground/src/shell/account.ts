// The account that a recipient gets of a run: what was changed, which rules differ from those of
// Paxos, what happens, and how it ends. The core tells the run, and this file lays that out.

import { html, nothing, type TemplateResult } from "lit-html";
import { guard } from "lit-html/directives/guard.js";
import type { App } from "../app";
import type { AccountLine, Outcome } from "../engine/abi";
import { withKeyword } from "../engine/statements";
import { broadcastAt } from "../model/broadcast";
import { deviations, rulesTitle } from "../model/deviations";
import { isFromSearch, VARIED_FAILURE_TITLE } from "../model/failure";
import { isBlank } from "../model/navigation";
import { expectedFailure } from "../model/outcome";
import { proseOf } from "../model/prose";
import { captionInStep, isIdle, isSingleValue, lastThatMattered } from "../model/reasons";
import { withCodeSpans } from "../panels/placeholder";
import { lessonOriginal } from "../state/lesson-variation";
import { type Heading, trustedHeading } from "../state/origin";
import { changesFrom } from "./changes";
import { isExercise, isSolved } from "./exercise";
import { areInherited, failuresOf, plainExpectations } from "./expectations";
import { isOwnRun } from "./moves";

/** The longest time that playing up to the outcome takes. */
const PLAYED_SECONDS = 10;
const MAX_MOMENTS = 20;
const MORE_MOMENTS = 100;

type Part = TemplateResult | typeof nothing;

/** Renders a part once for each run, because reading the whole trace in every frame is too slow. */
export function oncePerRun(app: App, part: (app: App) => unknown): unknown {
  return guard([...inputsOf(app), failuresOf(app)?.length], () => part(app));
}

/** Returns the values from which the account is derived. */
function inputsOf(app: App): unknown[] {
  const { trace, verdict, layout, account } = app.run.state;
  return [trace, verdict, layout, account, app.store.state.library];
}

/** Removes from a heading whatever the library or a search wrote about a different run. */
export function correctHeading(app: App, written: Heading): Heading {
  const { text, control, verdict } = app.run.state;
  // An exercise may resemble a library scenario, but its heading states the teacher's task.
  if (isExercise(app)) return written;
  // A search writes its finding as an expectation, so an unmet one shows that the run was changed.
  if (isFromSearch(text) && verdict?.expectations.some((e) => !e.met))
    return { title: VARIED_FAILURE_TITLE, about: "" };
  const original = lessonOriginal(app.lessons.paths, text);
  if (original) return { ...written, original };
  return trustedHeading(written, app.store.state.library, text, control >= 0);
}

export function withReason(app: App, sentence: string, event: number): string {
  const narrator = app.run.narrator!;
  const reason = captionInStep(narrator, event, true);
  const { reading, staged } = app.store.state;
  // Only the Workbench has room for both, and its users examine single events.
  if (!reading && !staged) return reason ? `${sentence} ${reason}` : sentence;
  const isIncidental = isIdle(narrator, event) || (reading && endsReceivedLog(app, event));
  return (
    reason ||
    captionInStep(narrator, event, false) ||
    (isIncidental && lastThatMattered(narrator, event)) ||
    // On the page to read, one click sends a whole broadcast.
    (reading && broadcastAt(narrator, event)) ||
    sentence
  );
}

/**
 * Whether an event is the last visible one of a log that the visitor has not changed. Such a link
 * opens there, although its last message is often only routine.
 */
function endsReceivedLog(app: App, event: number): boolean {
  const { describe, trace, branch } = app.run.state;
  if (!describe?.hasLog || branch > 0 || isOwnRun(app)) return false;
  const last = trace.count - 1;
  return event >= (app.run.narrator!.isHiddenEnd(last) ? app.run.steps.snap(last) - 1 : last);
}

export function changes(app: App): Part {
  const { original } = app.heading;
  const all = original?.text ? changesFrom(original.text, app.run) : [];
  if (!all.length) return nothing;
  const { id, title, text, isLesson } = original!;
  const failure = expectedFailure(text);
  const origin = failure
    ? `In the original, “${title}”, ${failure}.`
    : `The original is called “${title}”.`;
  return html`${isLesson ? nothing : html`<p class="origin">${origin}</p>`}
    <p class="changes"><b>Changed from ${id}:</b>
    ${withCodeSpans(all.join(" "))}</p>`;
}

export function rules(app: App): Part {
  const all = deviations(app.run.state.describe!);
  if (!all.length) return nothing;
  return html`<p class="deviations"><b>${rulesTitle(app.run.state.describe!)}:</b>
    ${all.join(" ")}</p>`;
}

/** Whether the run is a library scenario, or was made from one. */
export function isFromLibrary(app: App): boolean {
  return app.run.state.open !== "" || app.heading.fromLibrary === true;
}

/** Whether the run is a library scenario as its author wrote it. */
function isUntouched(app: App): boolean {
  return isFromLibrary(app) && !app.heading.original;
}

/** Whether the run is one that a lesson has for a wrong answer, and chooses no single value. */
function isLessonsOwn({ heading: { original }, run }: App): boolean {
  if (!original?.isLesson || isSingleValue(run.state.describe!)) return false;
  return !changesFrom(original.text, run).length;
}

/** Many scenarios show a failure that no safety check covers, which the outcome would play down. */
function isWorthStating(app: App, { violated, text }: Outcome): boolean {
  return violated || (text !== "" && !isUntouched(app) && !isLessonsOwn(app));
}

/** Returns any outcome to show. It does not sound reassuring if the run fails its own expectations. */
function outcomeToState(app: App): Outcome | undefined {
  const { account, verdict, trace } = app.run.state;
  if (!account || !verdict || isBlank(trace)) return undefined;
  const mayFail = failuresOf(app)?.length !== 0 && !areInherited(app);
  const outcome = mayFail || isExercise(app) ? account.outcome : reassuring(account.outcome);
  return isWorthStating(app, outcome) ? outcome : undefined;
}

function reassuring(outcome: Outcome): Outcome {
  return { ...outcome, text: `${outcome.text} ${outcome.reassurance}`.trim() };
}

/** A violation is no failure if it is the goal of an exercise. */
function endingTitle(app: App, { violated }: Outcome): string {
  if (isSolved(app)) return "Solved";
  return violated ? "What goes wrong" : "How it ends";
}

export function ending(app: App): Part {
  const outcome = outcomeToState(app);
  if (!outcome) return nothing;
  const { violated, text, position } = outcome;
  const watch = (): void => {
    const isAtOutcome = app.run.state.position >= position;
    app.go(0); // the cause may lie before the moment at which the link opens
    // With reduced motion, `playTo` would jump straight back, so show one step after another.
    if (isAtOutcome && app.player.calm.matches) app.player.play(1);
    else app.player.playTo(position, PLAYED_SECONDS);
    revealPicture();
  };
  const tone = isSolved(app) ? "solved" : violated ? "alarm" : "";
  const isUnfinished = isOwnRun(app) && !tone;
  return html`<p class="ending ${tone}">
    <b>${isUnfinished ? "So far" : endingTitle(app, outcome)}:</b> ${text} ${violated ? cause(app) : nothing}
    <button class="jump" @click=${watch}>${violated ? "Watch it happen" : "Replay the run"}</button>
  </p>`;
}

/** States the moment at which a missing rule has let the run fail. */
function cause(app: App): Part {
  const moment = momentsOf(app).find((m) => m.remedy);
  if (!moment) return nothing;
  return html`<br><span class="cause"><b>${causeLabel(app)}:</b> ${causeText(moment)}</span>`;
}

function causeLabel(app: App): string {
  return hasSeveralChanges(app) ? "One cause" : "The cause";
}

function causeText({ text, remedy }: Moment): string {
  return `${text} ${remedy}`;
}

/** With several changes, the run might fail even if one of them were undone. */
function hasSeveralChanges(app: App): boolean {
  return deviations(app.run.state.describe!).length > 1;
}

/** On a phone, the account is below the picture, which may have scrolled out of sight. */
export function revealPicture(): void {
  document.querySelector("#picture")!.scrollIntoView({ block: "nearest" });
}

/** A line of the account, with the number of lines that were left out just before it. */
type Moment = AccountLine & { omitted: number };

let latest: { lines: AccountLine[]; limit: number; moments: Moment[] } | undefined;

function abridged(lines: AccountLine[], limit: number): typeof latest {
  const moments: Moment[] = [];
  let previous = -1;
  for (const [n, line] of lines.entries()) {
    if (line.rank >= limit) continue;
    moments.push({ ...line, omitted: n - previous - 1 });
    previous = n;
  }
  return { lines, limit, moments };
}

/** Returns the moments to list. A library scenario has an explanation instead. */
function momentsOf(app: App): Moment[] {
  const lines = app.run.state.account?.lines;
  if (!lines || isUntouched(app)) return [];
  // The list is rendered in every frame.
  if (latest?.lines !== lines) latest = abridged(lines, MAX_MOMENTS);
  return latest!.moments;
}

function gap(app: App, omitted: number): Part {
  if (!omitted) return nothing;
  const showMore = (): void => {
    latest = abridged(latest!.lines, latest!.limit + MORE_MOMENTS);
    app.store.changed();
  };
  return html`<li><button class="gap" @click=${showMore}>
    Show more (${omitted} left out)</button></li>`;
}

/** Lists the moments that matter, each as a link to its event. */
export function moments(app: App): Part {
  const all = momentsOf(app);
  if (!all.length) return nothing;
  const current = all.filter(({ event }) => event < app.run.state.position).at(-1);
  const show = (event: number): void => {
    app.go(event + 1);
    revealPicture();
  };
  const item = (moment: Moment) => html`${gap(app, moment.omitted)}
    <li class=${moment.remedy ? "cause" : nothing}>
      <button title="Go to this moment" aria-current=${moment === current ? "step" : nothing}
        @click=${() => show(moment.event)}>${moment.text}</button>
      ${remedy(app, moment)}
    </li>`;
  return html`<section class="key-moments">
    <h2>What happens</h2>
    <ol>${all.map(item)}</ol>
  </section>`;
}

function remedy(app: App, moment: Moment): Part {
  if (!moment.remedy) return nothing;
  const text = hasSeveralChanges(app)
    ? "One of the missing rules matters here."
    : "The missing rule would have prevented the failure here.";
  return html`<p class="remedy"><b>${text}</b></p>`;
}

/** Quotes the original's text on request, clearly apart from this run. */
export function aboutOriginal(app: App): Part {
  const { original } = app.heading;
  if (!original?.text) return nothing;
  if (original.isLesson)
    return original.address
      ? html`<details class="original"><summary>What is the lesson about?</summary>
          <p>${proseOf(original.text, "about")}</p></details>`
      : nothing;
  return html`<details class="original">
    <summary>What happens in the original, ${original.id}?</summary>
    <p><b>${original.title}.</b> ${withKeyword(original.text, "about", -1)
      .flatMap((s) => s.args)
      .join(" ")}</p>
  </details>`;
}

/** The same account in plain text, for an embedded run or an exported picture. */
export function briefAccount(app: App): string {
  const { describe, verdict, trace, account } = app.run.state;
  if (!describe?.code || app.lessons.here) return "";
  const parts = differences(app);
  if (app.heading.original && verdict && account && trace.count)
    parts.push(`How it ends: ${reassuring(account.outcome).text}`);
  if (!areInherited(app)) parts.push(plainExpectations(app));
  return parts.filter(Boolean).join(" ");
}

/** The whole account in plain text, for a reader without scripts. */
export function plainAccount(app: App): { paragraphs: string[]; steps: string[] } {
  if (!app.run.state.describe?.code) return { paragraphs: [], steps: [] };
  const paragraphs = [plainExpectations(app), ...differences(app)];
  const all = momentsOf(app);

  const outcome = outcomeToState(app);
  if (outcome) paragraphs.push(`${endingTitle(app, outcome)}: ${outcome.text}`);
  const cause = all.find((moment) => moment.remedy);
  if (cause) paragraphs.push(`${causeLabel(app)}: ${causeText(cause)}`);

  const steps = all.map(({ omitted, text }) =>
    omitted ? `(${omitted} left out.) ${text}` : text,
  );
  return { paragraphs, steps };
}

/** Says how the run differs from its original, and from Paxos. */
function differences(app: App): string[] {
  const describe = app.run.state.describe!;
  const { original } = app.heading;
  const changed = original?.text ? changesFrom(original.text, app.run).join(" ") : "";
  const differing = deviations(describe).join(" ");
  return [
    changed && `Changed from ${original!.id}: ${changed.replaceAll("`", '"')}`,
    differing && `${rulesTitle(describe)}: ${differing}`,
  ].filter(Boolean);
}
