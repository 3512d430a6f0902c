// What the page shows is this state and that of its runs, and every change of it is one `set`.
// Views are drawn at most once a frame, from the state alone.

import type { Path } from "./course";
import type { Detail } from "./detail";
import { Run } from "./run";

/** A scenario of the library, by its card in titles.json. */
export interface Entry {
  id: string;
  title: string;
  topic: string;
  /** Its position in teaching order, across all topics. */
  rank: number;
  document: string;
  /** A description of the document. */
  source: string;
  /** The part of the document that it belongs to. */
  place: string;
  /** Empty until the texts are there: see catalog.ts. */
  text: string;
  /** The CRC-32 of the text. */
  sum: string;
  /** The ids of what repairs the failure that it shows. */
  next: string[];
  /** The ids of the failures that it repairs. */
  previous: string[];
}

/** The menu that is open: where, of what, and what it offers. */
export interface Menu {
  x: number;
  y: number;
  /** Asked anew for each frame: what a state holds may still be on its way. */
  title(): string;
  items: [string, () => void][];
  /** The element that had the focus before and gets it back. */
  from: Element | null;
}

/** A button with its text. */
export type Offer = [string, () => void];

/** How far the list of events is scrolled, in pixels, and the position that it followed last. */
export interface Listing {
  top: number;
  height: number;
  position: number;
}

export type StateView = "table" | "ballots" | "log";
export type Tab = "inspect" | "text" | "events" | "cluster";
export type Picture = "cluster" | "diagram";
export type Theme = "auto" | "light" | "dark";

export interface State {
  speed: number;
  tab: Tab;
  detail: Detail;
  /** The picture that the reader has chosen; undefined: the one that suits the run. */
  picture: Picture | undefined;
  theme: Theme;
  library: Entry[];
  /** The paths that teach. */
  paths: Path[];
  /** Whether library and panels stand beside a page of a path, too. */
  unfolded: boolean;
  /** The link to what is shown, from its # on: with the whole text, and if there is one, short. */
  link: string;
  short: string;
  toast: string;
  /** What can be done about what the toast tells. */
  offers: Offer[];
  /** Whether the library is open over the page, as it is in a narrow window and in a lesson. */
  drawer: boolean;
  /** Whether the library is open beside the diagram, as it is in a wide window. */
  docked: boolean;
  /** Whether the templates of a new scenario are shown. */
  beginning: boolean;
  /** The open help sheet, with the element that had the focus before it. */
  help: { from: Element | null } | undefined;
  menu: Menu | undefined;
  /** The words of the search in the library. */
  sought: string;
  /** The document that the library is filtered by, or "" for all of them. */
  libraryDocument: string;
  listing: Listing;
  /** What each property means, by its name, once somebody asked. */
  meanings: Record<string, string>;
  /** How the state of the nodes is shown, and of which slot the ballots. */
  stateView: StateView;
  slot: number;
  editing: boolean;
  /** Whether the next stroke in the picture is a partition. */
  walling: boolean;
  /** Whether the picture and one sentence fill the screen: see shell/stage.ts. */
  staged: boolean;
  /** Whether the tables show every row that the protocol keeps. */
  allRows: boolean;
}

const initial = (): State => ({
  speed: 1,
  tab: "inspect",
  detail: "story",
  picture: undefined,
  theme: "auto",
  library: [],
  paths: [],
  unfolded: false,
  link: "",
  short: "",
  toast: "",
  offers: [],
  drawer: false,
  docked: false,
  help: undefined,
  beginning: false,
  menu: undefined,
  sought: "",
  libraryDocument: "",
  listing: { top: 0, height: 400, position: -1 },
  meanings: {},
  stateView: "table",
  slot: 0,
  editing: false,
  walling: false,
  staged: false,
  allRows: false,
});

export class Store {
  readonly state: State = initial();
  /** The run that the page shows, and that its address holds. */
  run: Run = this.newRun();
  private listeners: (() => void)[] = [];
  private scheduled = false;

  set(patch: Partial<State>): void {
    Object.assign(this.state, patch);
    this.changed();
  }

  /** A run more, of which nothing is known yet. */
  newRun(): Run {
    return new Run(() => this.changed());
  }

  /** Draws the page in the next frame. */
  changed(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    requestAnimationFrame(() => {
      this.scheduled = false;
      for (const listener of this.listeners) listener();
    });
  }

  onFrame(listener: () => void): void {
    this.listeners.push(listener);
  }
}
