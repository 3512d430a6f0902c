// A scenario opens as a page to read, in the layout of a lesson. A visitor can change the run right
// there, or build one from nothing, and the page always describes the run that is on screen.

import { html, noChange, nothing, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import { ref } from "lit-html/directives/ref.js";
import type { App } from "../app";
import { Flag, Kind } from "../engine/core.gen";
import { addressOf } from "../engine/site";
import { hasKeyword, statementOf, statementsOf } from "../engine/statements";
import { isGame } from "../learn/game";
import { hasAnswer, withAnswer } from "../model/answer";
import { FAILURE_TITLE } from "../model/failure";
import type { Fading } from "../model/faint";
import { isBlank } from "../model/navigation";
import { withoutSteps } from "../model/script-edits";
import type { CompareApp } from "../panels/compare";
import { shownAnswer } from "../panels/counterexample";
import { isSearchAlone, searchLine } from "../panels/search-results";
import type { SettingsApp } from "../panels/settings-form";
import { soleAnswer } from "../panels/vote-answer";
import { oncePerDoubleClick } from "../ui/double-click";
import { icon } from "../ui/icons";
import { aboutOriginal, changes, ending, moments, oncePerRun, rules } from "./account";
import { codeLabel } from "./code-label";
import { isExercise, isSolved } from "./exercise";
import { keepMovesInSight, nextExercise, saveButton, tally, wipeNotice } from "./exercise-parts";
import { areInherited, goalList, unmetExpectations } from "./expectations";
import { looksLikeLesson, tablePanel, takesVotes } from "./lesson-look";
import { enqueue, isActing, isBuilding, isNewRun, startOver, undo } from "./moves";
import { invitation, isContinued, nextMoves, resumeButtons } from "./next-moves";
import { cases, narrow } from "./pickers";
import { askForHeading } from "./run-forms";
import { runKind } from "./run-kind";
import { runSettings } from "./run-settings";

const INVITATION = "You are the network: no message arrives until you deliver it.";
const PURPOSE =
  "A value is chosen when a quorum of acceptors accepts it in one ballot. " +
  "Safety means that no second value is ever chosen.";
const LOG_PURPOSE =
  "A leader proposes a command for each slot of a log. " +
  "The command is chosen when a quorum of servers accepts it in one ballot.";

export function readingPage(app: SettingsApp): TemplateResult {
  const { open, trace, branch } = app.run.state;
  const { title, about } = app.heading;
  const isNew = isNewRun(app) && !isSearchAlone(app);
  // Someone who builds a run needs its buttons, whereas a recipient needs the account.
  const movesFirst = isContinued(app);
  const untitled = defaultHeading(app, isNew);
  const lead = about || (title && !isNew ? "" : untitled.about);
  // A counterexample begins with its cause, and an exercise with the rules to exploit.
  const rulesFirst = (title === FAILURE_TITLE && !lead) || isExercise(app);
  // The old text stays until the next run is complete, so that nothing jumps under the pointer.
  const settled = (part: (app: SettingsApp) => unknown) =>
    app.run.isSettled ? part(app) : noChange;
  const derived = (part: (app: App) => unknown) => settled(() => oncePerRun(app, part));
  const moves = isSearchAlone(app) ? nothing : settled(movesFirst ? nextMoves : invitation);
  const resume = settled(resumeButtons);
  const isOwn = movesFirst || (branch > 0 && !open);
  const describe = html`<button class="jump" @click=${() => askForHeading(app)}>
    ${title ? "Change the title" : "Add a title"}</button>`;
  // On a phone, the invitation below the picture is not on the first screen.
  const invites = narrow.matches && !isBlank(trace) && !app.counterexamples.askedFrom;
  const change = html`<button class="jump"
    @click=${() => app.openMessageList()}>Change this run</button>`;
  // An exercise does not offer this, because an edit there can change its opening steps.
  const workbench = html`<button class="act"
    @click=${() => openWorkbench(app)}>Open in the workbench</button>`;
  // A row of buttons that offers no choice can go once the pointer and the focus have left.
  const redraw = () => app.store.changed();
  const action = isOwn ? describe : invites ? change : nothing;
  // The answer to the form's search already says whether its expectation holds.
  const unmet = app.experiment.current?.isSearch ? nothing : settled(unmetExpectations);
  // What a change has done matters more than what the original expected.
  const unmetFirst = !areInherited(app) && !movesFirst;
  return html`<div class="introduction">
      <p class="trail">
        ${trail(app, isOwn)}
        ${codeLabel(app)} ${isExercise(app) ? nothing : action}
      </p>
      ${keyed(app.run.originalText, html`<h1 class="as-typed" ${ref(scrollToTop)}>${title || untitled.title}</h1>`)}
      ${shownAnswer(app)}
      ${lead ? html`<p class="about as-typed">${lead}</p>` : nothing}
      ${rulesFirst ? derived(rules) : nothing}
      ${selection(app)} ${derived(changes)} ${isNew ? settled(runKind) : nothing}
      ${runSettings(app)}
      ${movesFirst ? settled(goalList) : nothing}
    </div>
    <div class="afterword ${isExercise(app) ? "peeks" : ""}" aria-busy=${isActing()}
      ${isExercise(app) ? ref(keepMovesInSight) : nothing}>
      ${
        movesFirst
          ? html`<div class="own-moves" ${ref(revealMoves)}
        @mouseleave=${redraw} @focusout=${redraw}>${resume}${moves}</div>`
          : nothing
      }
      ${unmetFirst ? unmet : nothing}
      <div class="so-far" role="status">${derived(ending)}</div>
      ${settled(nextExercise)} ${settled(wipeNotice)}
      ${unmetFirst ? nothing : unmet} ${movesFirst ? nothing : settled(goalList)}
      ${searchLine(app)} ${cases(app)} ${rulesFirst ? nothing : derived(rules)}
      ${movesFirst ? nothing : resume} ${settled(moments)}
      ${narrow.matches && (trace.count || takesVotes(app)) ? tablePanel(app) : nothing}
      ${derived(aboutOriginal)} ${movesFirst ? nothing : moves} ${trySettings(app)}
      ${isExercise(app) ? nothing : workbench}
      ${notation(app)}
      <p class="quiet about-rings">Green rings mark the first quorum that chose the value.</p>
      <p class="quiet about-dots">Faint dots are messages that arrive later, or never.
        Point at one to see its label.</p>
    </div>
    ${history(app)}`;
}

/** Whether an event is a violation in the step whose outcome the account begins with. */
export function statesOutcome(app: SettingsApp, event: number): boolean {
  const { trace, verdict, account } = app.run.state;
  if (!app.store.state.reading || !verdict || !account || isContinued(app)) return false;
  if (event < 0 || trace.kind(event) !== Kind.Violation) return false;
  return trace.cause(event) === trace.cause(account.outcome.failure);
}

/** After a recipient's first move, the buttons appear above the account. */
function revealMoves(moves: Element | undefined): void {
  scrollToTop(moves); // two elements cannot share one `ref` callback
}

/** A link that is opened in the same tab would otherwise keep the previous run's scroll offset. */
export function scrollToTop(added: Element | undefined): void {
  if (!added) return;
  for (const part of ["story", "stage"]) document.getElementById(part)!.scrollTop = 0;
}

export function defaultHeading(app: App, isNew: boolean): { title: string; about: string } {
  const answer = soleAnswer(app);
  if (answer) return { title: answer.question, about: answer.givens };
  if (isExercise(app)) return { title: "An exercise", about: INVITATION };
  const hasLog = app.run.state.describe?.hasLog;
  if (isNew)
    return { title: `A new run of ${hasLog ? "Multi-Paxos" : "Paxos"}`, about: INVITATION };
  if (hasLog) return { title: "A run of Multi-Paxos", about: LOG_PURPOSE };
  if (looksLikeLesson(app)) return { title: "A run of Paxos", about: PURPOSE };
  return { title: "Untitled run", about: "" };
}

function notation(app: App): TemplateResult | typeof nothing {
  const { trace, describe, words } = app.run.state;
  if (isBlank(trace)) return nothing;
  if (describe?.hasLog && words === describe.vocabularies[0])
    return html`<p class="quiet">Prepare, promise and accept begin with their ballot. A promise
      adds the ballot and the entries of earlier votes, or nil if it reports none. An accept adds
      its entries and their slots.</p>`;
  if (!looksLikeLesson(app)) return nothing;
  return html`<p class="quiet">A message begins with its ballot. A promise adds the acceptor's last
    vote, or nil if it reports none. In Paxos, a vote also counts as a promise.</p>`;
}

/** Leads from a shared answer to a run by hand, which has the form of settings. */
function trySettings(app: SettingsApp): TemplateResult | typeof nothing {
  if (!app.experiment.current?.isSearch) return nothing;
  const open = () => app.openText(`${withoutSteps(app.session.text)}schedule by-hand\n`);
  return html`<button class="act" @click=${oncePerDoubleClick(open)}>
    Build a run with these settings</button>`;
}

function trail(app: SettingsApp, isOwn: boolean): string {
  const { open } = app.run.state;
  if (!open && isSearchAlone(app)) return soleAnswer(app) ? "A question" : "A search";
  if (isExercise(app)) return "Exercise";
  if (isOwn) return "Your run";
  if (!app.counterexamples.askedFrom) return open ? `Scenario ${open}` : "A shared run";
  if (open) return `Scenario ${open} from the library`;
  const { branch, account } = app.run.state;
  const isExample = branch === 0 && account?.outcome.violated === false;
  return isExample ? "An example" : "A counterexample";
}

/** The buttons that undo and share changes. They stay in sight while the text scrolls. */
function history(app: SettingsApp): TemplateResult | typeof nothing {
  const { session } = app;
  const hasUndo = app.run.state.branches.length > 0 || isNewRun(app) || isExercise(app);
  if (!hasUndo && !app.heading.original && !app.counterexamples.askedFrom) return nothing;
  const queued = (action: () => unknown) => () => enqueue(app, async () => void (await action()));
  const button = (name: string, possible: boolean, onClick: () => void) =>
    html`<button class="act" ?disabled=${!possible} @click=${onClick}>${name}</button>`;
  const [wayBackName, canGoBack, goBack] = wayBack(app);
  // A wider screen has this button in its header.
  const copy = html`<button class="act copy" @click=${app.copyLink}>${icon("link")}Copy link</button>`;
  const canUndo = session.canUndo || (isExercise(app) && hasAnswer(session.text));
  // An exercise keeps the space for Redo, because a bar that wraps would move every button.
  const hasRedo = session.canRedo || isExercise(app);
  return html`<div class="run-history ${isSolved(app) ? "solved" : ""}"
    role="group" aria-label="Changes">
    ${isExercise(app) ? tally(app) : nothing}
    ${
      hasUndo
        ? button(
            "Undo",
            canUndo,
            queued(() => undo(app)),
          )
        : nothing
    }
    ${button(wayBackName, canGoBack, oncePerDoubleClick(queued(goBack)))}
    ${
      hasRedo
        ? button(
            "Redo",
            session.canRedo,
            queued(() => session.redo()),
          )
        : nothing
    }
    ${isExercise(app) ? saveButton(app) : narrow.matches ? copy : nothing}
  </div>`;
}

function wayBack(app: SettingsApp): [name: string, possible: boolean, action: () => unknown] {
  const { session } = app;
  const { branch, case: chosen, trace } = app.run.state;
  const { askedFrom } = app.counterexamples;
  if (askedFrom) {
    const name = hasKeyword(askedFrom.text, "explore")
      ? "Back to the answer"
      : "Back to your run";
    return [name, true, () => app.counterexamples.goBack()];
  }
  const dropAnswer = () => startOver(app, withAnswer(session.text, []));
  if (isExercise(app)) return ["Start again", hasAnswer(session.text), dropAnswer];
  // The first click keeps the settings, and a second one resets them too.
  if (isNewRun(app) && !isBlank(trace))
    return ["Start again", true, () => session.undoAll(withoutSteps(session.text))];
  if (isNewRun(app))
    return [branch ? "Reset all" : "Start again", branch > 0, () => session.undoAll()];
  // A recipient first returns to the run that was sent, and from there to its original.
  const asReceived = (): Promise<void> => {
    app.store.set({ continued: undefined });
    return session.undoAll();
  };
  const isContinuing = app.store.state.continued === app.run.originalText;
  if (branch > 0 || isContinuing) return ["Back to the original", true, asReceived];
  const { address = "", isLesson } = app.heading.original ?? {};
  const open = () => location.assign(addressOf(address + (chosen ? `&case=${chosen}` : "")));
  return [isLesson && address ? "Open the lesson" : "Back to the original", address !== "", open];
}

/** Names the run or the variant that the link selects, which the explanation may not be about. */
function selection(app: App): TemplateResult | typeof nothing {
  const { parsed, case: chosen, control, run } = app.run.state;
  const { controls = [], runs = 1 } = parsed?.cases?.[chosen] ?? {};
  const variant = statementOf(controls[control] ?? "").args.join(" ");
  if (!variant && runs < 2) return nothing;
  return html`<p class="selection">
    ${runs > 1 ? `This is run ${run + 1} of ${runs}.` : nothing}
    ${variant ? html`Here the same steps run with <code>${variant}</code> instead.` : nothing}
  </p>`;
}

export function openWorkbench(app: App): void {
  app.player.stop();
  if (!isSearchAlone(app)) app.store.set({ picture: app.picture });
  app.address.edit();
  focusPlayer();
}

/** The button that was pressed disappears, so the keyboard continues from the player. */
function focusPlayer(): void {
  // A timeline has no player. It comes first in the document.
  const first = '.whole-period:not([hidden]) [tabindex="0"], .keys .primary';
  requestAnimationFrame(() => document.querySelector<HTMLElement>(first)?.focus());
}

export function leaveButton(app: CompareApp): TemplateResult | typeof nothing {
  const { errors, broken } = app.run.state;
  // Only the Workbench can show an error.
  if (errors.length || broken) return nothing;
  const leave = async (): Promise<void> => {
    await app.session.runTyped();
    if (app.comparison.open) app.comparison.close();
    app.show("inspect");
    app.run.set({ focus: undefined });
    app.store.set({ reading: true, picture: undefined, detail: "story", drawsPartition: false });
    scrollTo(0, 0);
    focusPlayer();
  };
  return html`<button class="jump leave" title="Show this run as a simple page"
    @click=${leave}>Leave the workbench</button>`;
}

/** Says which messages to fade. Only someone who builds a run needs those left to deliver. */
export function fading(app: SettingsApp): Fading | undefined {
  const { source, describe, verdict, searching } = app.run.state;
  // Until the run has ended, any message may still arrive.
  if (source !== "text" || !(verdict ?? searching)) return undefined;
  if (isContinued(app)) return { undelivered: false, crowd: narrow.matches ? 8 : 14 };
  if (app.store.state.reading || describe?.title === FAILURE_TITLE)
    return {
      undelivered: true,
      // At the end of a shared run, even the last message is only left over.
      latest: isBuilding(app),
      crowd: narrow.matches ? 5 : 10,
      keeps: resultsOfActions(app),
    };
  if (app.lessons.here || isGame(app)) return undefined;
  return { undelivered: false, crowd: 20 };
}

/** Returns a test for the messages that a visitor has caused or delayed, which must stand out. */
function resultsOfActions(app: App): (send: number) => boolean {
  const { text, trace, layout, open } = app.run.state;
  if (open) return () => false;
  const lines = statementsOf(text);
  return (send) =>
    Boolean(
      lines[trace.line(send) - 1]?.when === "event" ||
        (layout?.arrowOf(send)?.flags ?? 0) & Flag.Held,
    );
}
