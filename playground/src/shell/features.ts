// Adds to the app the features that have state of their own.

import type { App } from "../app";
import { type EditorApp, TextEditor } from "../editor/scenario-panel";
import type { Cores } from "../engine/cores";
import { Game, type GameApp } from "../learn/game";
import { type DiagramsApp, RunBeside } from "../learn/two-diagrams";
import type { ClusterApp } from "../live/cluster";
import { withoutFinding } from "../model/failure";
import { type CompareApp, Comparison } from "../panels/compare";
import { onDemand } from "../panels/on-demand";
import type { SettingsApp } from "../panels/settings-form";
import { Counterexamples } from "../state/counterexamples";
import { ExternalRun } from "../state/external-run";
import { sharedText } from "../state/lesson-variation";
import { MyRuns } from "../state/my-runs";
import { Question } from "../state/question";
import { SettingsSearch } from "../state/settings-search";
import type { MyRunsApp } from "./my-runs";

/** The app with the state of every feature. */
export interface FullApp
  extends CompareApp,
    DiagramsApp,
    EditorApp,
    GameApp,
    MyRunsApp,
    SettingsApp {}

export function addFeatures(base: App, cores: Cores): FullApp {
  const { store, session, address } = base;
  // Keep the text as it is in the Workbench, where the user may have added lines to it.
  session.beforeAction = (text) => (store.state.reading ? withoutFinding(text) : text);
  address.sharedText = (text) => sharedText(base.lessons, text);
  return Object.assign(base, {
    comparison: new Comparison(store, cores),
    runBeside: new RunBeside(base, cores),
    question: new Question(store, session, cores),
    settingsSearch: new SettingsSearch(store, base.experiment, cores),
    counterexamples: new Counterexamples(store, session, cores, base.player, base.openText),
    editor: new TextEditor(store, session),
    game: new Game(store, session),
    myRuns: new MyRuns(store, session, () => base.calm && !store.state.reading),
  });
}

export const liveViews = onDemand("The view of the cluster", () => import("../live/views"));

/** Adds the live cluster to the app. Only a page that real nodes serve needs its code. */
export async function addCluster(app: App, cores: Cores): Promise<ClusterApp> {
  const { Cluster } = await import("../live/views");
  const feed = new ExternalRun(app.store.newRun(), cores, "cluster", "Your cluster");
  return Object.assign(app, { cluster: new Cluster(app.store, feed) });
}
