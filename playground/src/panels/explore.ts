// "Can this go wrong?": all that may follow from where the run is looked at is searched, on a core
// of its own. The questions come from the core: each allows more to happen than the one before.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Exploration, Shape, Stream } from "../engine/abi";
import type { Core } from "../engine/core";
import type { Cores } from "../engine/cores";
import type { Trace } from "../model/trace";
import type { Session } from "../state/session";
import type { Store } from "../state/store";
import { icon } from "../ui/icons";
import { quoting } from "./placeholder";
import { capital, grouped } from "./search-results";

/** The app, with the search behind "Can this go wrong?". */
export interface ExploreApp extends App {
  doubt: Doubt;
}

/** An answer that comes sooner than this is followed by the next question. */
const QUICK_MS = 4000;
/** After so much a search that nobody asked to go on is stopped. */
const PATIENCE_MS = 10_000;
const PATIENCE_STATES = 200_000;

const unseen: Shape = { width: 40, flags: 0 };

/** What a search found within its bounds; `words` say what it allowed. */
interface Found {
  x: Exploration;
  words: string;
  effort: number;
  /** Whether there is a question that allows more. */
  more: boolean;
}

export class Doubt {
  /** The run and the position that the question is about. */
  about: { trace: Trace; position: number } | undefined;
  /** The search that goes on. */
  going: { states: number } | undefined;
  /** The last answer that covers all that its question allows. */
  safe: Found | undefined;
  /** The last search, if it found a violation or was cut. */
  last: Found | undefined;
  /** Why there is no question here. */
  refusal = "";
  private core: Core | undefined;
  private began = 0;

  constructor(
    private store: Store,
    private session: Session,
    private cores: Cores,
  ) {}

  /** Asks whether anything can go wrong from where the shown run is looked at. */
  ask(): void {
    const { trace, position } = this.session.run.state;
    this.end();
    Object.assign(this, { about: { trace, position }, refusal: "" });
    [this.safe, this.last] = [undefined, undefined];
    this.began = performance.now();
    void this.search(0, false);
  }

  /** Goes on where the answer ends: to its own end, or with more that may happen. */
  further(): void {
    void this.search(this.last?.effort ?? (this.safe?.effort ?? -1) + 1, true);
  }

  /** Ends the search, and keeps what it found. */
  stop(): void {
    void this.core?.stop();
  }

  private async search(effort: number, patient: boolean): Promise<void> {
    const { about } = this;
    if (!about) return;
    this.going = { states: 0 };
    this.store.changed();
    const asked = await this.session.core.question(about.position - 1, effort);
    if (about !== this.about) return;
    if (asked.text === undefined) {
      this.end();
      this.refusal = asked.errors?.[0]?.text ?? "";
      return this.store.changed();
    }
    const question = { words: asked.words ?? "", more: asked.more === true, effort };
    const core = this.cores.create((s) => {
      if (core === this.core) this.receive(s, question, patient);
    });
    this.core = core;
    const which = { text: asked.text, case: 0, run: 0, control: -1 };
    const { errors } = await core.open(which, unseen, false);
    if (errors.length && core === this.core) this.fail(errors[0]!.text);
  }

  private receive(s: Stream, asked: Omit<Found, "x">, patient: boolean): void {
    if (s.stream === "searching") {
      const states = s.searching.explorations[0]?.states ?? 0;
      this.going = { states };
      const long = performance.now() - this.began > PATIENCE_MS || states > PATIENCE_STATES;
      if (long && !patient) this.stop();
    } else if (s.stream === "ended") {
      this.conclude({ x: s.verdict.explorations[0]!, ...asked }, patient);
    } else if (s.stream === "failed") this.fail(s.errors[0]?.text ?? "");
    else if (s.stream === "broken") this.fail(s.said);
    this.store.changed();
  }

  private conclude(found: Found, patient: boolean): void {
    this.end();
    const { x, effort } = found;
    this.last = x.violation || !x.complete ? found : undefined;
    if (this.last) return;
    this.safe = found;
    const quick = performance.now() - this.began < QUICK_MS;
    if (quick && !patient && found.more) void this.search(effort + 1, false);
  }

  private fail(why: string): void {
    this.end();
    this.refusal = why;
    this.store.changed();
  }

  /** Frees the core of the search. */
  private end(): void {
    this.core?.close();
    this.core = this.going = undefined;
  }
}

/** The button and the answer, as a line of the run's story. */
export function doubt(app: ExploreApp): TemplateResult | typeof nothing {
  const { trace, position, describe, pending } = app.run.state;
  const d = app.doubt;
  if (!describe || trace.count === 0) return nothing;
  const same = d.about?.trace === trace;
  const here = same && d.about?.position === position;
  if (same && d.going)
    return line(
      "going",
      html`${icon("later")}<span
          >Trying all that may happen from here: ${grouped(d.going.states)} states</span
        >${button("Stop", "End the search and keep its answer", () => d.stop())}`,
    );
  const again = here
    ? nothing
    : html`<button
        class="act ask"
        ?disabled=${pending}
        title="Search everything that may happen from this moment on"
        @click=${() => d.ask()}
      >
        Can this go wrong?
      </button>`;
  return line("", html`${here ? answer(app, d) : nothing}${again}`);
}

function answer(app: ExploreApp, d: Doubt): TemplateResult {
  const { last, safe, refusal } = d;
  if (refusal)
    return html`<span class="outcome idle"
      >${icon("unknown")}<span>${quoting(capital(refusal))}.</span></span
    >`;
  if (last?.x.violation) return broken(app, d, last.x);
  const more =
    last || safe?.more
      ? button("Search further", "Allow more to happen, and take as long as it needs", () =>
          d.further(),
        )
      : nothing;
  // What was looked at in full says more than how far a larger search came.
  if (safe)
    return html`<span class="outcome holds"
        >${icon("holds")}<span
          ><b>No</b>: in none of ${grouped(safe.x.states)} states, where ${safe.words}.</span
        ></span
      >${more}`;
  if (!last) return html``;
  return html`<span class="outcome idle"
      >${icon("unknown")}<span
        ><b>Not within ${steps(last.x.depth - 2)}</b>: in none of the first
        ${grouped(last.x.states)} states, where ${last.words}.</span
      ></span
    >${more}`;
}

function broken(app: ExploreApp, d: Doubt, x: Exploration): TemplateResult {
  const { position } = d.about!;
  const when = x.shortest > 0 ? html`, in ${steps(x.shortest)}` : nothing;
  return html`<span class="outcome violated"
      >${icon("broken")}<span><b>Yes</b>${when}: <code>${x.violation}</code> breaks.</span></span
    >${button("Watch", "Opens from this moment; the Back button returns here", () =>
      app.openText(x.counterexample, { at: position - 1 }),
    )}`;
}

function steps(n: number): string {
  return n === 1 ? "1 step" : `${Math.max(n, 0)} steps`;
}

function line(how: string, content: TemplateResult): TemplateResult {
  return html`<div class="searching doubt ${how}" role="status">${content}</div>`;
}

function button(text: string, title: string, press: () => void): TemplateResult {
  return html`<button class="act" title=${title} @click=${press}>${text}</button>`;
}
