// One core as the page sees it: what it can be asked. What streams from its open run goes to one
// listener.

import type { Chapter, Fault, Offers, Parsed, Shape, Stream, Turn, Verdict, Which } from "./abi";
import type { Deed } from "./core.gen";
import type { Cores } from "./cores";
import type { LiveArguments, LiveOperations } from "./live";

/** A longer text, or why the statement cannot be written into it. */
export interface Recorded {
  text?: string;
  errors?: Fault[];
}

/** A scenario that searches for a violation, or the reason why there is none. */
export interface Question {
  text?: string;
  /** What the search allows, and what it leaves out. */
  words?: string;
  /** Whether there is a search with a higher effort. */
  more?: boolean;
  errors?: Fault[];
}

export class Core {
  private runs = 0;

  constructor(
    private cores: Cores,
    private number: number,
    private onStream: (s: Stream) => void,
  ) {}

  /** Takes in what streams. What an earlier run still had to say is dropped. */
  receive(s: Stream): void {
    if (s.run === this.runs) this.onStream(s);
  }

  /** Ends this core: it must not be asked again. */
  close(): void {
    this.leave();
    this.cores.close(this.number);
  }

  parse(text: string): Promise<Parsed> {
    return this.ask("parse", text);
  }

  /**
   * Opens a run and drops the stream of earlier ones. If the run was searched before, the result
   * comes at once, unless `anew` asks for a new search.
   */
  open(which: Which, shape: Shape, anew: boolean): Promise<{ errors: Fault[] }> {
    return this.ask("open", ++this.runs, which, shape, anew);
  }

  /** Drops the rest of the stream of the open run. */
  leave(): void {
    this.runs++;
  }

  /** Begins a feed: events that come from outside. `most` a second are kept; 0: all. */
  openFeed(nodes: string[], most: number, shape: Shape): Promise<void> {
    return this.ask("openFeed", ++this.runs, nodes, most, shape);
  }
  feed(bytes: Uint8Array): Promise<void> {
    return this.ask("feed", bytes);
  }

  /** Takes in a recording that a node made of its inputs, or says why not. */
  feedRecording(bytes: Uint8Array): Promise<{ errors: Fault[] }> {
    return this.ask("feedRecording", bytes);
  }

  /** Notes that a node gives no answer, until it is heard again. */
  loseNode(name: string): Promise<void> {
    return this.ask("loseNode", name);
  }

  /** Whether the heartbeats of nodes are kept from now on. */
  showBeats(on: boolean): Promise<void> {
    return this.ask("showBeats", on);
  }

  /** Streams what came; see `turnFeed` of the host. */
  turnFeed(lag: number, keep: number): Promise<Turn> {
    return this.ask("turnFeed", lag, keep);
  }

  /** Streams all of a feed that has ended. */
  endFeed(): Promise<Turn & { verdict: Verdict }> {
    return this.ask("endFeed");
  }

  /** The events of the last milliseconds as a file, one a line; 0: all. */
  lines(span: number): Promise<string> {
    return this.ask("lines", span);
  }

  /** Ends the searches of the open run: its verdict comes from what they found so far. */
  stop(): Promise<void> {
    return this.ask("stop");
  }
  layout(shape: Shape): Promise<void> {
    return this.ask("layout", shape);
  }
  stateText(history: number): Promise<string> {
    return this.ask("stateText", history);
  }

  /** The statement that does a deed to a message or node after an event. */
  statement(deed: Deed, event: number, subject: number): Promise<string> {
    return this.ask("statement", deed, event, subject);
  }

  /** The text with one statement more in a case, done after an event; -1 is the end. */
  record(text: string, statement: string, chosen: number, event: number): Promise<Recorded> {
    return this.ask("record", text, statement, chosen, event);
  }

  /** Returns a search for violations after an event of the open run. Efforts count from 0. */
  question(event: number, effort: number): Promise<Question> {
    return this.ask("question", event, effort);
  }

  /** All that may happen next in the open run, once it is over: a statement each. */
  choices(): Promise<string[]> {
    return this.ask("choices");
  }

  /** The canonical form of a text; a text with mistakes stays as it is. */
  format(text: string): Promise<string> {
    return this.ask("format", text);
  }

  /** The fragment of a link as it was before mail or chat changed it, or why there is none. */
  address(text: string): Promise<{ link?: string; errors?: Fault[] }> {
    return this.ask("address", text);
  }

  /** Whether the run that is open is the one whose trace hash begins with these digits. */
  isOf(hash: string): Promise<boolean> {
    return this.ask("isOf", hash);
  }

  /** The words that may stand between what is typed and the rest of the text. */
  offers(typed: string, rest: string): Promise<Offers> {
    return this.ask("offers", typed, rest);
  }

  /** The reference of the language. */
  reference(): Promise<Chapter[]> {
    return this.ask("reference");
  }
  svg(link: string): Promise<string> {
    return this.ask("svg", link);
  }

  /** Asks for one of the operations on a live run. */
  live<Name extends keyof LiveOperations>(
    op: Name,
    ...args: LiveArguments<Name>
  ): Promise<ReturnType<LiveOperations[Name]>> {
    return this.ask(op, ...args);
  }

  private ask<T>(op: string, ...args: unknown[]): Promise<T> {
    return this.cores.ask(this.number, op, args);
  }
}
