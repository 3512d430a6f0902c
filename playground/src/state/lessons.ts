// The paths that teach: rows of pages, each a run and one thing to do to it. Which page is open is
// told by the title of the run, so that a link, a reload and the way back lead to it, too. Its goal
// is met when the run has all that its text expects: there is no other judge than that of any run.

import type { Verdict } from "../engine/abi";
import { Kind } from "../engine/core.gen";
import { fetchSmall } from "../engine/load";
import { fileOf, isPlain } from "../engine/site";
import { messageEvents } from "../model/navigation";
import type { Player } from "./player";
import type { Selection } from "./run";
import type { Session } from "./session";
import type { Store } from "./store";

/** A page as playground/lessons has it; `deed` is the statement that meets the goal. */
export interface Page {
  title: string;
  say: string;
  so: string;
  do: string;
  goal: string;
  rows: string[];
  run: string;
  deed: string;
}

export interface Path {
  name: string;
  title: string;
  about: string;
  pages: Page[];
}

/** A page, and where it stands: its number counts from 0. */
export interface Place {
  path: Path;
  number: number;
  page: Page;
}

/** What follows from a deed is played within this time. */
const PLAYED_SECONDS = 5;
const MET = "synod-met";
const LAST = "synod-page";

export class Lessons {
  /** What a person has done: the names of the pages whose goal was met. */
  private met = new Set(recall(MET).split(" ").filter(Boolean));
  private still = matchMedia("(prefers-reduced-motion: reduce)");
  /** The text that was followed last, and its page. */
  private seen = { text: "", title: "" };

  constructor(
    private store: Store,
    private session: Session,
    private player: Player,
    /** Makes the shown run a page of the browser's history. */
    private leave: () => void,
  ) {}

  get paths(): Path[] {
    return this.store.state.paths;
  }

  /** The page that is open, if the shown run is one of a path. */
  get here(): Place | undefined {
    return this.withTitle(this.store.run.state.text);
  }

  /** Whether only the lesson is shown, and nothing beside it. */
  get calm(): boolean {
    return this.here !== undefined && !this.store.state.unfolded;
  }

  /** The properties whose violation is the goal: others would only distract. */
  get judged(): string[] | undefined {
    const { here } = this;
    if (!here || !this.calm) return undefined;
    return [...here.page.run.matchAll(/^expect breaks (\S+)$/gm)].map((m) => m[1]!);
  }

  private withTitle(text: string): Place | undefined {
    const title = /^title (.*)$/m.exec(text)?.[1];
    if (title === undefined) return undefined;
    for (const path of this.paths) {
      const number = path.pages.findIndex((p) => p.title === title);
      if (number >= 0) return place(path, number);
    }
    return undefined;
  }

  /** The page that an address names: `#paxos.3`, or `#paxos` where a person left that path. */
  named(fragment: string): Place | undefined {
    const [, name, number] = /^#([a-z]+)(?:\.(\d{1,3}))?$/.exec(fragment) ?? [];
    const path = this.paths.find((p) => p.name === name);
    if (!path) return undefined;
    return number === undefined ? this.next(path) : place(path, Number(number) - 1);
  }

  /** The page that Learn opens: the last one that was open, else the very first. */
  get first(): Place | undefined {
    return this.named(recall(LAST)) ?? (this.paths[0] && place(this.paths[0], 0));
  }

  /** Where to go on in a path: the first page whose goal was not met. */
  next(path: Path): Place | undefined {
    const open = path.pages.findIndex((_, i) => !this.wasMet(place(path, i)!));
    return place(path, Math.max(0, open));
  }

  /** The short address of a text, if it is a page as it stands in its path. */
  addressOf(text: string): string | undefined {
    const here = this.withTitle(text);
    return here?.page.run === text ? address(here) : undefined;
  }

  open(to: Place | undefined): void {
    if (!to) return;
    this.leave();
    void this.session.begin(to.page.run);
  }

  /** Opens the page so many pages on. */
  turn(by: 1 | -1): void {
    const { here } = this;
    this.open(here && place(here.path, here.number + by));
  }

  wasMet(at: Place): boolean {
    return this.met.has(address(at));
  }

  /** How many goals of a path were met. */
  count(path: Path): number {
    return path.pages.filter((_, i) => this.wasMet(place(path, i)!)).length;
  }

  /** Whether the run was changed since it was opened. */
  get changed(): boolean {
    const { here } = this;
    return here !== undefined && here.page.run !== this.store.run.state.text;
  }

  /** Whether all that was done has been seen to its end, and the goal is not met. */
  get missed(): boolean {
    const { verdict, position, trace, pending } = this.store.run.state;
    const { here } = this;
    if (!here || !verdict || pending || !this.changed) return false;
    return position === trace.count && !meets(here.page, verdict);
  }

  /** Does what the page asks for. */
  async show(): Promise<void> {
    const { here } = this;
    if (!here) return;
    if (this.changed) await this.session.begin(here.page.run);
    const { describe } = this.store.run.state;
    if (describe) await this.session.write(here.page.deed, describe.openAt);
  }

  /** Follows the run: plays what a deed leads to, and keeps the goals that were met. */
  follow(): void {
    const { text, verdict, pending, running, trace, position } = this.store.run.state;
    const { here } = this;
    if (!here || !verdict || pending || running) return;
    remember(LAST, address(here));
    const { seen } = this;
    if (seen.text !== text) {
      this.seen = { text, title: here.page.title };
      const done = seen.title === here.page.title && deeds(text) > deeds(seen.text);
      if (done) return this.playOut();
      if (!this.changed) return this.store.run.set({ selection: this.target(here.page) });
    }
    if (position < trace.count || !meets(here.page, verdict) || this.wasMet(here)) return;
    this.met.add(address(here));
    remember(MET, [...this.met].join(" "));
    this.store.changed();
  }

  private playOut(): void {
    const { run } = this.store;
    // What follows answers the deed better than the line that it wrote, and would lie beneath it.
    this.store.set({ toast: "", offers: [] });
    if (this.still.matches) run.set({ position: run.state.trace.count, moved: true });
    else this.player.playOut(PLAYED_SECONDS);
  }

  /** The message or the node that the page asks for, so that it is highlighted. */
  private target(page: Page): Selection {
    const { trace, describe, position } = this.store.run.state;
    const node = (name = "") => describe!.nodes.findIndex((n) => n.name === name);
    const [, kind, count, from, to] =
      /^\w+ ([\w-]+)(?: #(\d+))? (\S+) -> (\S+)$/.exec(page.deed) ?? [];
    if (!kind) {
      const named = page.deed.split(" ").map(node);
      const first = named.find((n) => n >= 0);
      return first === undefined ? undefined : { is: "node", node: first };
    }
    const sent: number[] = [];
    for (let i = 0; i < position; i++) {
      if (trace.kind(i) !== Kind.Send || describe!.kinds?.[trace.type(i)]?.name !== kind)
        continue;
      if (trace.from(i) === node(from) && trace.to(i) === node(to)) sent.push(trace.message(i));
    }
    const inFlight = (m: number): boolean => {
      const { ended } = messageEvents(trace, m);
      return ended < 0 || ended >= position;
    };
    // As in the scenario language, a message without a number is the oldest one in flight.
    const message = count ? sent[Number(count) - 1] : sent.find(inFlight);
    return message === undefined ? undefined : { is: "message", message };
  }
}

function place(path: Path, number: number): Place | undefined {
  const page = path.pages[number];
  return page && { path, number, page };
}

export function address({ path, number }: Place): string {
  return `#${path.name}.${number + 1}`;
}

/** Whether a run has all that its page expects, whatever else a person has written into it. */
export function meets(page: Page, verdict: Verdict): boolean {
  const met = new Set(verdict.expectations.filter((e) => e.met).map((e) => e.text));
  return page.run
    .split("\n")
    .filter((line) => line.startsWith("expect "))
    .every((line) => met.has(line));
}

/** How many things were done to a run by hand. */
function deeds(text: string): number {
  return text.split("\n").filter((line) => line.startsWith("at event ")).length;
}

function recall(key: string): string {
  try {
    return localStorage.getItem(key) ?? "";
  } catch {
    return "";
  }
}

function remember(key: string, what: string): void {
  try {
    if (localStorage.getItem(key) !== what) localStorage.setItem(key, what);
  } catch {
    // A page without storage keeps it for as long as it is open.
  }
}

/** The paths of this site; none where none are served. */
export async function loadLessons(): Promise<Path[]> {
  try {
    const answer = await fetchSmall(fileOf("lessons.json"), fetch, isPlain());
    const list: unknown = await answer.json();
    return Array.isArray(list) ? (list as Path[]) : [];
  } catch {
    return [];
  }
}
