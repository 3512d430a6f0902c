// The interface that every view receives: the state to show, and the actions that it can take.
// A feature that keeps state of its own extends App with it; shell/deferred.ts joins them all.

import type { nothing, TemplateResult } from "lit-html";
import type { Hit } from "./diagram/scene";
import type { Core } from "./engine/core";
import type { View } from "./engine/link";
import type { Place } from "./state/course";
import type { Lessons } from "./state/lessons";
import type { Player } from "./state/player";
import type { Run } from "./state/run";
import type { Screen } from "./state/screens";
import type { Session } from "./state/session";
import type { Entry, Offer, Picture, Store, Tab } from "./state/store";
import type { Address } from "./state/url-state";

/** The actions and views that the first picture can do without. They arrive in a later chunk. */
export interface Deferred {
  openMenu(hit: Hit, x: number, y: number): void;
  /** Opens a menu of the messages in flight, for keyboard users. */
  openArrows(): void;
  openHelp(): void;
  /** The heading of a run that comes from a live cluster or from a file. */
  traceHeader(): TemplateResult;
  /** The game's panel, if the run is one of its levels. */
  game(): TemplateResult | undefined;
  lessonPage(here: Place): TemplateResult;
  /** The moves of a node, if the run is a level of the game. */
  nodeMoves(name: string): Offer[] | undefined;
  /** Whether the run is a level of the game. */
  isGame(): boolean;
  /** The buttons that switch between the pictures. */
  pictureChoice(): TemplateResult;
  /** The buttons that search, compare and partition the run. */
  runTools(): TemplateResult;
  whyButton(event: number): TemplateResult | typeof nothing;
  /** Names the library scenario that the text was edited from, if there is one. */
  origin(): TemplateResult | undefined;
}

export interface App {
  /** Undefined until the deferred chunk has loaded. */
  deferred: Deferred | undefined;
  store: Store;
  /** The run that the panels show. */
  run: Run;
  /** Whether a lesson or the game is shown alone, without the workbench's panels. */
  calm: boolean;
  /** The screen that the navigation marks as the current one. */
  screen: Screen;
  /** The picture in which that run is shown. */
  picture: Picture;
  /** Edits and reruns the scenario. */
  session: Session;
  player: Player;
  lessons: Lessons;
  /** The core that holds the run shown. */
  core: Core;
  address: Address;
  /** Goes to a position, and stops there. */
  go(position: number): void;
  /** Shows a tab of the panel beside the diagram. */
  show(tab: Tab): void;
  openEntry(entry: Entry): void;
  /** Opens a scenario as a new entry in the browser's history. */
  openText(text: string, view?: View): void;
  /** Shows a trace, given as JSON lines or as the recording of a node. */
  openTrace(events: string | Uint8Array, name: string): Promise<void>;
  /** Saves the last minute of the live cluster as a file and a link. */
  keep(): void;
  copyLink(): void;
  /** The link to a text, or "" while it is being made. */
  linkTo(text: string, view: View): string;
  copyText(text: string): void;
  toggleTheme(): void;
  startEditing(): void;
  /** Opens or closes the library. */
  openDrawer(open: boolean): void;
}
