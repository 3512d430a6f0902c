// "Can this go wrong?" searches for a safety violation after the current moment of the run, in a
// separate core. The searches have no time limit, so the answer is the same on every computer.

import type { Exploration, LayoutOptions } from "../engine/abi";
import type { Core } from "../engine/core";
import { Kind } from "../engine/core.gen";
import type { Cores } from "../engine/cores";
import { statesOf } from "../engine/verdict";
import type { Trace } from "../model/trace";
import type { Session } from "./session";
import type { Store } from "./store";

/**
 * The most states that each search may visit: at first, and after each "Search further". The first
 * limit is enough for two proposals to three acceptors, which is the last level of the game.
 */
const LIMITS = [100_000, 1_000_000, 5_000_000];

/** The run in which a search executes is never drawn, so any layout options will do. */
export const ANY_LAYOUT: LayoutOptions = { width: 40, flags: 0 };

/** The result of one search. `words` describes what it allowed and what it left out. */
export interface Searched {
  result: Exploration;
  words: string;
}

export type Answer =
  /** The run itself violates a property. */
  | { is: "witnessed"; check: string; event: number }
  | { is: "found"; result: Exploration }
  /** Every search finished without a violation. */
  | { is: "none" }
  /** The searches finished too, but none has exposed the rule that the protocol breaks. */
  | { is: "unexposed"; reason: string }
  /** A search reached a limit, or the user stopped it. */
  | { is: "unfinished"; stopped: boolean }
  | { is: "failed"; reason: string };

export class Question {
  /** The run and the position that the question is about. */
  about: { trace: Trace; position: number } | undefined;
  /** Undefined until the searches have ended. */
  answer: Answer | undefined;
  /** The searches so far, ordered from the fewest faults allowed to the most. */
  searches: Searched[] = [];
  /** The progress of the current search, if one is running. */
  running: { search: number; states: number } | undefined;
  private round = 0;
  private core: Core | undefined;
  private onFound: (result: Exploration) => void = () => undefined;

  constructor(
    private store: Store,
    private session: Session,
    private cores: Cores,
  ) {}

  get limit(): number {
    return LIMITS[this.round]!;
  }

  /** Whether searching further can change the answer. */
  get canGoFurther(): boolean {
    if (this.answer?.is !== "unfinished") return false;
    const cut = this.searches.some((s) => s.result.bounded === "states");
    return this.answer.stopped || (cut && this.round + 1 < LIMITS.length);
  }

  /**
   * Starts the searches from the current position. The run must have finished simulating.
   * `onFound` gets a violation, unless the visitor has moved on by then.
   */
  ask(onFound: (result: Exploration) => void): void {
    this.onFound = onFound;
    const { trace, position } = this.session.run.state;
    this.about = { trace, position };
    this.searches = [];
    this.round = 0;
    // Check the run itself first. The searches allow only a few faults, so they could miss a
    // violation that the run already shows.
    const witnessed = firstViolation(trace);
    if (witnessed) this.end(witnessed);
    else void this.search();
  }

  /** Repeats the unfinished searches. It raises their state limit, unless the user stopped them. */
  goFurther(): void {
    if (this.answer?.is === "unfinished" && !this.answer.stopped) this.round++;
    void this.search();
  }

  stop(): void {
    this.end({ is: "unfinished", stopped: true });
  }

  private async search(): Promise<void> {
    this.end(undefined);
    const { trace, position } = this.about!;
    const running = { search: 0, states: 0 };
    this.running = running;
    for (let effort = 0, more = true; more; effort++) {
      // The session's core knows only the run that is open now.
      if (trace !== this.session.run.state.trace) return this.stop();
      const asked = await this.session.core.question(position - 1, effort);
      if (running !== this.running) return;
      if (asked.text === undefined)
        return this.end({ is: "failed", reason: asked.errors?.[0]?.text ?? "" });
      more = asked.more === true;
      if (this.searches[effort]?.result.complete) continue;
      Object.assign(running, { search: effort + 1, states: 0 });
      const result = await this.explore(asked.text, running);
      if (running !== this.running) return;
      if (typeof result === "string") return this.end({ is: "failed", reason: result });
      if (result.violation) return this.found(result);
      // Continue even if this search hit its limit. The next search allows more faults, so it may
      // find a violation in fewer steps.
      this.searches[effort] = { result, words: asked.words ?? "" };
    }
    const finished = this.searches.every((s) => s.result.complete);
    if (!finished) return this.end({ is: "unfinished", stopped: false });
    const reason = this.searches.at(-1)!.result.unknown;
    this.end(reason ? { is: "unexposed", reason } : { is: "none" });
  }

  private found(result: Exploration): void {
    this.end({ is: "found", result });
    const { trace, position } = this.store.run.state;
    const isWaiting = trace === this.about!.trace && position === this.about!.position;
    if (isWaiting && !this.session.isTyping) this.onFound(result);
  }

  private explore(text: string, progress: { states: number }): Promise<Exploration | string> {
    this.core?.close();
    const { core, result } = startSearch(this.cores, text, this.limit, (x) => {
      progress.states = statesOf(x);
      this.store.changed();
    });
    this.core = core;
    return result;
  }

  /** Ends the search, frees its core and sets the answer. */
  private end(answer: Answer | undefined): void {
    this.core?.close();
    this.core = this.running = undefined;
    this.answer = answer;
    this.store.changed();
  }
}

function firstViolation(trace: Trace): Answer | undefined {
  for (let i = 0; i < trace.count; i++)
    if (trace.kind(i) === Kind.Violation)
      return { is: "witnessed", check: trace.note(i), event: trace.cause(i) };
  return undefined;
}

/**
 * Starts a search of at most `states` states in a new core, which the caller must close. If the
 * search fails, its result is an error message. A limit of 0 selects that of any `explore` line.
 */
export function startSearch(
  cores: Cores,
  text: string,
  states: number,
  onProgress?: (progress: Exploration) => void,
): { core: Core; result: Promise<Exploration | string> } {
  let finish: (result: Exploration | string) => void;
  const result = new Promise<Exploration | string>((resolve) => (finish = resolve));
  const core = cores.create((s) => {
    if (s.stream === "ended") finish(s.verdict.explorations[0]!);
    else if (s.stream === "failed") finish(s.errors[0]?.text ?? "");
    else if (s.stream === "broken") finish(s.problem);
    else if (s.stream === "searching") onProgress?.(s.searching.explorations[0]!);
  });
  const which = { text, case: 0, run: 0, control: -1, states };
  void core.open(which, ANY_LAYOUT, false).then(({ errors }) => {
    if (errors.length) finish(errors[0]!.text);
  });
  return { core, result };
}
