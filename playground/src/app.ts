// App is the interface that every view receives. It holds the state to show and the actions that a
// view can take. A feature with state of its own extends App, and shell/deferred.ts combines those
// extensions.

import type { nothing, TemplateResult } from "lit-html";
import type { Hit, Scene } from "./diagram/scene";
import type { Core } from "./engine/core";
import type { View } from "./engine/link";
import type { Place } from "./state/course";
import type { Lessons } from "./state/lessons";
import type { Heading } from "./state/origin";
import type { Player } from "./state/player";
import type { Run } from "./state/run";
import type { Session } from "./state/session";
import type { Entry, Offer, Picture, Store, Tab } from "./state/store";
import type { Address } from "./state/url-state";

/**
 * The actions and views that the first render does not need. They load later, in a separate chunk.
 */
export interface Deferred {
  openMenu(hit: Hit, x: number, y: number): void;
  /** Opens a menu of the messages in flight, for keyboard users. */
  openMessageList(): void;
  openHelp(): void;
  /** Opens the Share menu below a button. */
  share(button: HTMLElement): void;
  /** Saves the run, the search or the lesson on screen as a standalone page. */
  savePage(): void;
  copySearchLink(scenario: string): void;
  copyGameLink(caption: string, link: string): void;
  /** The heading, and any account, of a run that comes from a live cluster or from a file. */
  traceHeader(): TemplateResult;
  /** The game's panel, if the run is one of its levels. */
  game(): TemplateResult | undefined;
  lessonPage(here: Place): TemplateResult;
  /** The text of a lesson page on the stage. */
  lessonSlide(here: Place): TemplateResult;
  /** Goes to the next or previous step of the presented lesson. */
  stepLesson(by: 1 | -1): void;
  /** The exercise in which the learner runs a whole ballot. */
  exercise(): TemplateResult;
  /** Returns the moves available to a node, if the run is a level of the game. */
  nodeMoves(name: string): Offer[] | undefined;
  /** Opens the first level of the game that the player has not solved. */
  openGame(): void;
  /** Whether the run is a level of the game. */
  isGame(): boolean;
  /** The buttons that switch between the diagram and the cluster view. */
  pictureChoice(): TemplateResult;
  /** The form of settings, and the buttons that search, compare and partition the run. */
  runTools(): TemplateResult;
  whyButton(event: number): TemplateResult | typeof nothing;
  /** Names the library scenario that the text was edited from, if there is one. */
  origin(): TemplateResult | undefined;
  /** The text of a shared scenario. */
  readingPage(): TemplateResult;
  /** Says in plain text how the run differs from its original and from Paxos. */
  briefAccount(): string;
  /** The same text on the stage, after the label of the code that runs. */
  stageAccount(): TemplateResult;
  codeLabel(): TemplateResult | typeof nothing;
  correctHeading(written: Heading): Heading;
  /** Adds to an event's sentence why its step has chosen or adopted a value, if it has. */
  withReason(sentence: string, event: number): string;
  /** Whether an event is the violation that the account of a shared run begins with. */
  statesOutcome(event: number): boolean;
  /** Whether the visitor began this run with "New run". */
  isNewRun(): boolean;
  /** Whether a change in the form of settings has yet to be applied. */
  isChangingSettings(): boolean;
  /** The button that leads from the Workbench to the page to read. */
  leaveButton(): TemplateResult | typeof nothing;
  /** Says which messages the pictures fade. */
  fading(): Scene["fading"];
}

export interface App {
  /** The code that is loaded after the first render. It is undefined until then. */
  deferred: Deferred | undefined;
  store: Store;
  /** The run that the panels show. */
  run: Run;
  /** The run's title and explanation. Never show those of the scenario, which may be false. */
  heading: Heading;
  /** Whether a lesson, the game or a shared scenario is shown without the Workbench's panels. */
  calm: boolean;
  /** The view (such as the diagram or the cluster view) in which the run is shown. */
  picture: Picture;
  /** Returns the diagrams that are on screen. */
  scenes(): Scene[];
  /** Edits and reruns the scenario. */
  session: Session;
  player: Player;
  lessons: Lessons;
  /** The WebAssembly core that holds the displayed run. */
  core: Core;
  address: Address;
  /** Moves the playhead to a position and pauses there. */
  go(position: number): void;
  /** Shows a tab of the panel beside the diagram. */
  show(tab: Tab): void;
  openEntry(entry: Entry): void;
  /** Opens a scenario as a new entry in the browser's history. */
  openText(text: string, view?: View): void;
  /** Shows a trace, given as JSON lines or as the recording of a node. */
  openTrace(events: string | Uint8Array, name: string): Promise<void>;
  copyLink(): void;
  /** Returns the link to a scenario, or "" while the link is still being encoded. */
  linkTo(text: string, view: View): string;
  toggleTheme(): void;
  startEditing(): void;
  /** Opens or closes the library. */
  openDrawer(open: boolean): void;
}
