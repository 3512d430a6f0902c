// App is the interface that every view receives. It holds the state to show and the actions that a
// view can take. A feature with state of its own extends App, and shell/features.ts combines those
// extensions.

import type { Scene } from "./diagram/scene";
import type { Core } from "./engine/core";
import type { View } from "./engine/link";
import type { Experiment } from "./state/experiment";
import type { Lessons } from "./state/lessons";
import type { Heading } from "./state/origin";
import type { Player } from "./state/player";
import type { Run } from "./state/run";
import type { Session } from "./state/session";
import type { Entry, Picture, Store, Tab } from "./state/store";
import type { Address } from "./state/url-state";

export interface App {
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
  /** The form of settings, and the changes that wait in it. */
  experiment: Experiment;
  /** The WebAssembly core that holds the displayed run. */
  core: Core;
  address: Address;
  /** Moves the playhead to a position and pauses there. */
  go(position: number): void;
  /** Shows a tab of the panel beside the diagram. */
  show(tab: Tab): void;
  openEntry(entry: Entry): void;
  /** Opens a scenario as a new entry in the browser's history. `words` names a notation. */
  openText(text: string, view?: View, words?: string): void;
  /** Shows a trace, given as JSON lines or as the recording of a node. */
  openTrace(events: string | Uint8Array, name: string): Promise<void>;
  copyLink(): void;
  copySearchLink(scenario: string): void;
  copyGameLink(caption: string, link: string): void;
  /** Saves the run, the search or the lesson on screen as a standalone page. */
  savePage(): void;
  /** Returns the link to a scenario, or "" while the link is still being encoded. */
  linkTo(text: string, view: View): string;
  toggleTheme(): void;
  startEditing(): void;
  /** Opens a menu of the messages in flight, for keyboard users. */
  openMessageList(): void;
  /** Opens the first level of the game that the player has not solved. */
  openGame(): void;
  /** Opens or closes the library. */
  openDrawer(open: boolean): void;
}
