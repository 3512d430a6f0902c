// The store holds the page's state and its displayed run, and all changes go through `set`. Views
// are rendered from that state alone, at most once per animation frame.

import type { ChosenMoment } from "../model/trace-moment";
import type { Path } from "./course";
import type { Detail } from "./detail";
import { Run } from "./run";

/** A library scenario, as listed in titles.json. */
export interface Entry {
  id: string;
  title: string;
  topic: string;
  /** Its position in teaching order, across all topics. */
  rank: number;
  document: string;
  /** A description of the document, such as a paper or lecture, that the scenario comes from. */
  source: string;
  /** The section of that paper or lecture in which the scenario appears. */
  place: string;
  /** Empty until the texts have been fetched; see catalog.ts. */
  text: string;
  /** The CRC-32 of the text. */
  sum: string;
  /** The ids of the scenarios that fix the failure that this one shows. */
  next: string[];
  /** The ids of the scenarios whose failure this one fixes. */
  previous: string[];
}

/** The open context menu: its position, title and items. */
export interface Menu {
  x: number;
  y: number;
  /** Called in every frame, because the title may include a text that is still being fetched. */
  title(): string;
  /** An item that stands for a message also has the event that sent it. */
  items: [text: string, act: () => void, send?: number][];
  /** The element that had the focus before and gets it back. */
  from: Element | null;
}

/** A button's label and its action. */
export type Offer = [string, () => void];

/** The event list's scroll offset and height in pixels, and the position it last scrolled to. */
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
  /** The view that the user has chosen. If it is undefined, the default for the run is used. */
  picture: Picture | undefined;
  theme: Theme;
  library: Entry[];
  /** The course's paths, each of which is a sequence of lesson pages. */
  paths: Path[];
  /** Whether the Workbench's library and panels are shown beside a lesson or game level. */
  showsPanels: boolean;
  /** Whether a shared scenario is shown as a page to read. See shell/reading.ts. */
  reading: boolean;
  /** The moment that was chosen on that page of a trace with a timeline. */
  moment: ChosenMoment | undefined;
  /** Whether that page shows the form of settings. */
  showsSettings: boolean;
  /** The shared scenario that its recipient has chosen to continue by hand. */
  continued: string | undefined;
  /** Whether the lesson editor is open. */
  writing: boolean;
  /** Why the lesson in that editor cannot be shared, or "". */
  unshareable: string;
  /** The fragment of the full link to the displayed run, and of its short link if it has one. */
  link: string;
  short: string;
  toast: string;
  /** The buttons of the toast. */
  offers: Offer[];
  /** Whether the library is open over the page, as it is in a narrow window and in a lesson. */
  drawer: boolean;
  /** Whether the library is open beside the diagram, as it is in a wide window. */
  docked: boolean;
  /** Whether the dialog with the templates for a new scenario is open. */
  showsTemplates: boolean;
  /** The open help sheet, with the element that had the focus before it. */
  help: { from: Element | null } | undefined;
  menu: Menu | undefined;
  /** The text in the library's search field. */
  searchText: string;
  /** The paper or lecture whose scenarios the library lists, or "" to list all scenarios. */
  libraryDocument: string;
  listing: Listing;
  /** The explanation of each property, by name. It is loaded on first use. */
  meanings: Record<string, string>;
  /** The selected view of the nodes' state, and the slot whose ballots are shown. */
  stateView: StateView;
  slot: number;
  editing: boolean;
  /** The line to which the editor is about to move its cursor, or 0. */
  lineToEdit: number;
  /** Whether the next drag in the diagram draws a partition. */
  drawsPartition: boolean;
  /** Whether the page is in presentation mode. See shell/stage.ts. */
  staged: boolean;
  /** Whether the state tables show all of the protocol's variables. */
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
  showsPanels: false,
  reading: false,
  moment: undefined,
  showsSettings: false,
  continued: undefined,
  writing: false,
  unshareable: "",
  link: "",
  short: "",
  toast: "",
  offers: [],
  drawer: false,
  docked: false,
  help: undefined,
  showsTemplates: false,
  menu: undefined,
  searchText: "",
  libraryDocument: "",
  listing: { top: 0, height: 400, position: -1 },
  meanings: {},
  stateView: "table",
  slot: 0,
  editing: false,
  lineToEdit: 0,
  drawsPartition: false,
  staged: false,
  allRows: false,
});

export class Store {
  readonly state: State = initial();
  /** The run that the page shows, and that the URL describes. */
  run: Run = this.newRun();
  private listeners: (() => void)[] = [];
  private scheduled = false;

  set(patch: Partial<State>): void {
    Object.assign(this.state, patch);
    this.changed();
  }

  /** Creates an empty run whose changes redraw the page. */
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
