// Everything that the first render does not need: the panels around the diagram, and all
// interaction. This is a separate chunk, which is fetched as soon as the diagram is drawn.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Strip } from "../diagram/overview";
import { listenDrops } from "../editor/file-drop";
import { type EditorApp, TextEditor } from "../editor/scenario-panel";
import type { Cores } from "../engine/cores";
import { Game, type GameApp, game, nodeMoves, openLevel } from "../learn/game";
import { lessonPage } from "../learn/lesson-page";
import { lessonPanels } from "../learn/lesson-panels";
import { lessonSlide } from "../learn/lesson-slide";
import { stepLesson } from "../learn/lesson-steps";
import { parseGame } from "../learn/levels";
import { origin } from "../learn/scenario-diff";
import { type DiagramsApp, RunBeside } from "../learn/two-diagrams";
import type { ClusterApp } from "../live/cluster";
import { withoutFinding } from "../model/failure";
import { messageEvents } from "../model/navigation";
import { whyButton } from "../panels/causes";
import { type CompareApp, Comparison, compareButton } from "../panels/compare";
import { partitionButton } from "../panels/faults";
import { hiddenNotice } from "../panels/hidden-nodes";
import { nodesButton } from "../panels/nodes";
import { searchBoard } from "../panels/search-board";
import { settingsAnswer } from "../panels/settings-answer";
import { type SettingsApp, settingsForm } from "../panels/settings-form";
import { stateViews } from "../panels/state-views";
import { loadTexts } from "../state/catalog";
import { Counterexamples } from "../state/counterexamples";
import { Experiment } from "../state/experiment";
import { ExternalRun } from "../state/external-run";
import { sharedText } from "../state/lesson-variation";
import { MyRuns } from "../state/my-runs";
import { Question } from "../state/question";
import { SettingsSearch } from "../state/settings-search";
import { briefAccount, correctHeading, oncePerRun, withReason } from "./account";
import { pictureChoice } from "./cluster-picture";
import { codeLabel } from "./code-label";
import { openExercisesAtTheirEnd } from "./exercise";
import { checkOtherRuns } from "./expectations";
import { narrow } from "./header";
import { listenKeys, openHelp } from "./keyboard";
import { ballotPanel } from "./lesson-look";
import { copyGameLink, copySearchLink, saveRunPage } from "./links";
import { openMenu, openMessageList } from "./menu";
import { deliver, isBuilding, isNewRun } from "./moves";
import type { MyRunsApp } from "./my-runs";
import { fading, leaveButton, readingPage, statesOutcome } from "./reading";
import { share } from "./share";
import { traceCaption, traceHeading, tracePage } from "./trace-page";

export { listen } from "../diagram/pointer";
export { revealLine, scenario } from "../editor/scenario-panel";
export { newSheet } from "../editor/templates";
export { comparison } from "../panels/compare";
export { events } from "../panels/event-list";
export { applyDraft } from "../panels/faults";
export { legend } from "../panels/legend";
export { clusterPicture } from "./cluster-picture";
export { inspector } from "./inspector";
export { helpSheet } from "./keyboard";
export { library } from "./library";
export { copyRunLink } from "./links";
export { menu } from "./menu";
export { isActing } from "./moves";
export { showAccount } from "./trace-page";

export { ExternalRun };

export const strip = new Strip();

/** The app with the state of every feature in this chunk. */
export interface LoadedApp
  extends CompareApp,
    DiagramsApp,
    EditorApp,
    GameApp,
    MyRunsApp,
    SettingsApp {}

/** Delivers a clicked message in the game or in a run being built, and returns whether it did. */
export function deliverOnClick(app: LoadedApp, message: number): boolean {
  // The diagram also shows the messages that have already arrived.
  if (!isBuilding(app) || messageEvents(app.run.state.trace, message).ended >= 0)
    return app.game.deliver(message);
  deliver(app, [message]);
  return true;
}

/** Renders the tables below the picture. */
export function tables(app: App): TemplateResult | typeof nothing {
  const { reading, staged } = app.store.state;
  if (app.calm && app.lessons.here) return lessonPanels(app, app.lessons.here);
  if (!reading || staged) return stateViews(app);
  // On a phone, the ballots are part of the account.
  return narrow.matches ? nothing : ballotPanel(app);
}

/** Renders the search results that replace the diagram, or the notice about hidden nodes. */
export function board(app: LoadedApp): TemplateResult {
  return html`${settingsAnswer(app) ?? searchBoard(app)}${hiddenNotice(app)}`;
}

/**
 * Returns a getter for code that few pages need. Its first call starts the download, and it returns
 * undefined until the code has arrived and the page is redrawn.
 */
function onDemand<T>(name: string, load: () => Promise<T>): (app: App) => T | undefined {
  let loaded: T | undefined;
  let requested = false;
  return (app) => {
    if (requested) return loaded;
    requested = true;
    load().then(
      (code) => {
        loaded = code;
        app.store.changed();
      },
      () => app.session.toast(`${name} did not load. Please reload.`),
    );
    return undefined;
  };
}

export const live = onDemand("The view of the cluster", () => import("../live/views"));

/** Adds the live cluster to the app. Only a page that real nodes serve needs its code. */
export async function addCluster(app: App, cores: Cores): Promise<ClusterApp> {
  const { Cluster } = await import("../live/views");
  // If the cluster's chunk imported ExternalRun, the first download would split into more files.
  const feed = new ExternalRun(app.store.newRun(), cores, "cluster", "Your cluster");
  return Object.assign(app, { cluster: new Cluster(app.store, feed) });
}

function lazyExercise(app: App, cores: Cores): () => TemplateResult {
  const exercise = onDemand(
    "The exercise",
    async () => new (await import("../learn/ballot-exercise")).BallotExercise(app, cores),
  );
  return () => exercise(app)?.view() ?? html`<p>Loading the exercise…</p>`;
}

function runTools(app: LoadedApp, cores: Cores): TemplateResult {
  // The form's search has no run to compare or to change.
  const isSearch = app.run.state.source === "text" && app.experiment.current?.isSearch;
  const others = html`${compareButton(app)} ${partitionButton(app)} ${nodesButton(app, cores)}`;
  return html`${settingsForm(app)} ${isSearch ? nothing : others}`;
}

/** Adds the features of this chunk to the app. */
export function load(base: App, cores: Cores): LoadedApp {
  const { store, session } = base;
  const experiment = new Experiment(store, session, cores);
  const app: LoadedApp = Object.assign(base, {
    comparison: new Comparison(store, cores),
    runBeside: new RunBeside(base, cores),
    question: new Question(store, session, cores),
    experiment,
    settingsSearch: new SettingsSearch(store, experiment, cores),
    counterexamples: new Counterexamples(store, session, cores, base.player, base.openText),
    editor: new TextEditor(store, session),
    game: new Game(store, session),
    myRuns: new MyRuns(store, session, () => base.calm && !store.state.reading),
  });
  app.deferred = {
    openMenu: (hit, x, y) => openMenu(app, hit, x, y),
    openMessageList: () => openMessageList(app),
    openHelp: () => openHelp(app),
    share: (button) => share(app, button),
    savePage: () => saveRunPage(app),
    copySearchLink: (scenario) => copySearchLink(app, scenario),
    copyGameLink: (caption, link) => copyGameLink(app, caption, link),
    traceHeader: () => tracePage(app, () => live(app)?.traceHeader(app)),
    game: () => game(app),
    lessonPage: (here) => lessonPage(app, here),
    lessonSlide: (here) => lessonSlide(app, here),
    stepLesson: (by) => stepLesson(app, by),
    exercise: lazyExercise(app, cores),
    nodeMoves: (name) => nodeMoves(app, name),
    openGame: () => openLevel(app),
    isGame: () => parseGame(app.run.state.text) !== undefined,
    pictureChoice: () => pictureChoice(app),
    runTools: () => runTools(app, cores),
    whyButton: (event) => whyButton(app, event),
    origin: () => origin(app),
    readingPage: () => readingPage(app),
    statesOutcome: (event) => statesOutcome(app, event),
    briefAccount: () => briefAccount(app),
    stageAccount: () =>
      html`<small class="account">${codeLabel(app)} ${oncePerRun(app, briefAccount)}</small>`,
    codeLabel: () => codeLabel(app),
    correctHeading: (written) => traceHeading(app, written) ?? correctHeading(app, written),
    withReason: (sentence, event) =>
      traceCaption(app, sentence, event) ?? withReason(app, sentence, event),
    isNewRun: () => isNewRun(app),
    isChangingSettings: () => experiment.waiting > 0,
    leaveButton: () => leaveButton(app),
    fading: () => fading(app),
  };
  // Keep the text as it is in the Workbench, where the user may have added lines to it.
  session.beforeAction = (text) => (store.state.reading ? withoutFinding(text) : text);
  app.address.sharedText = (text) => sharedText(app.lessons, text);
  // Only the original's text shows how a shared run was changed. Without it, the page says less.
  if (store.state.reading && /^cites /m.test(session.text))
    void loadTexts(store).catch(() => undefined);
  openExercisesAtTheirEnd(app);
  checkOtherRuns(app);
  listenKeys(app);
  listenDrops(app);
  return app;
}
