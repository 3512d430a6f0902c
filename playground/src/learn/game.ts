// "Break it": a protocol with one wrong rule, in which nothing moves but by hand. Each step is a
// line of the run's text, which says so which level is played and how far; its link replays it.

import { html, nothing, type TemplateResult } from "lit-html";
import { repeat } from "lit-html/directives/repeat.js";
import { Deed } from "../engine/core.gen";
import type { Trace } from "../model/trace";
import type { ExploreApp } from "../panels/explore";
import { questionLine } from "../panels/explore";
import type { Session } from "../state/session";
import type { Store } from "../state/store";
import { icon } from "../ui/icons";
import { allowed, isFair, type Level, levels, played } from "./levels";

/** The app, with the state of the game. */
export interface GameApp extends ExploreApp {
  game: Game;
}

const KEY = "synod-levels";

export class Game {
  /** All that may happen next, and in which run; the list of the run before until its own comes. */
  private choices: { trace: Trace | undefined; list: string[]; known: boolean } = {
    trace: undefined,
    list: [],
    known: false,
  };
  /** A step that was chosen while the one before it still ran. */
  private hasty = "";
  /** The fewest steps in which each level was broken, by its title. */
  private best: Record<string, number> = saved();

  constructor(
    private store: Store,
    private session: Session,
  ) {}

  /** What may be played next. */
  moves(level: Level, steps: string[]): string[] {
    const { trace, verdict, pending } = this.session.run.state;
    if (this.choices.trace !== trace && verdict && !pending) void this.learn(trace);
    return allowed(level, steps, this.choices.list);
  }

  private async learn(trace: Trace): Promise<void> {
    this.choices = { trace, list: this.choices.list, known: false };
    const list = await this.session.core.choices();
    if (trace !== this.choices.trace) return;
    this.choices = { trace, list, known: true };
    const { hasty } = this;
    this.hasty = "";
    if (list.includes(hasty)) this.play(hasty);
    this.store.changed();
  }

  /** Whether the last step still runs, and what may be played next is not known yet. */
  get busy(): boolean {
    const { trace, pending } = this.session.run.state;
    return pending || trace !== this.choices.trace || !this.choices.known;
  }

  play(step: string): void {
    const { text } = this.session.run.state;
    if (this.busy) this.hasty = step;
    else void this.session.replace(`${text}${step}\n`);
  }

  /** Delivers a message that was touched in the picture, if a level is played. */
  deliver(message: number): boolean {
    const { text, trace, pending } = this.session.run.state;
    if (!played(text) || pending) return false;
    void this.session.core
      .statement(Deed.Deliver, trace.count - 1, message)
      .then((step) => step && this.play(step));
    return true;
  }

  undo(): void {
    void this.session.replace(this.session.run.state.text.replace(/.*\n$/, ""));
  }

  /** The fewest steps in which a person has broken a level so far, these included. */
  record({ title }: Level, steps = Infinity): number {
    const best = Math.min(this.best[title] ?? Infinity, steps);
    if (best !== (this.best[title] ?? Infinity)) {
      this.best[title] = best;
      try {
        localStorage.setItem(KEY, JSON.stringify(this.best));
      } catch {
        // A page without storage forgets it.
      }
    }
    return best;
  }
}

function saved(): Record<string, number> {
  try {
    const all: unknown = JSON.parse(localStorage.getItem(KEY) ?? "{}");
    return typeof all === "object" && all ? (all as Record<string, number>) : {};
  } catch {
    return {};
  }
}

/** Opens a level, or the first that was not broken yet. */
export function openLevel(app: GameApp, level?: Level): void {
  const next = level ?? levels.find((l) => app.game.record(l) === Infinity) ?? levels[0]!;
  app.openText(next.start);
}

/** The level that is played, in place of the story; undefined: the run is none. */
export function game(app: GameApp): TemplateResult | undefined {
  const { text, verdict, pending } = app.run.state;
  const now = played(text);
  if (!now) return undefined;
  const { level, steps } = now;
  // While a run is pending, the verdict is that of the run before.
  const judged = pending ? undefined : verdict;
  const broken = judged?.checks.some((c) => c.name === level.goal && c.status === "breaks");
  const { about, searches } = app.question;
  // The first search tries every move that a level allows; the others add crashes and proposals.
  const asked = !level.goal && about?.trace === app.run.state.trace;
  const proved = asked && searches[0]?.result.complete;
  const fair = isFair(level, steps);
  if (broken && fair) app.game.record(level, steps.length);
  if (proved) app.game.record(level, 0);
  return html`<div class="game">
    ${heading(app, level)}
    <h1>${level.title}</h1>
    <p class="about">${level.about}</p>
    <p class="score">
      <span><b>${steps.length}</b> ${steps.length === 1 ? "step" : "steps"}</span>
      ${level.goal ? html`<span>par <b>${level.par}</b></span>` : nothing}
      ${press("Undo", () => app.game.undo(), !steps.length)}
      ${press("Start again", () => void app.session.replace(level.start), !steps.length)}
    </p>
    ${
      !fair
        ? html`<p class="outcome">
            ${icon("unknown")}<span>This run has a step that the level does not allow.</span>
          </p>`
        : broken
          ? result(app, level, steps.length)
          : moves(app, level, steps)
    }
    ${level.goal ? nothing : questionLine(app)}
    ${proved ? html`<p>No order of the remaining deliveries breaks Paxos.</p>` : nothing}
  </div>`;
}

function heading(app: GameApp, level: Level): TemplateResult {
  return html`<nav class="levels" aria-label="Levels of the game">
    <span>Break it</span>
    ${levels.map((l, i) => {
      const done = app.game.record(l);
      const how = done === Infinity ? "" : done <= l.par || !l.goal ? "par" : "done";
      const said = how === "par" ? ", solved at par" : how ? `, broken in ${done} steps` : "";
      return html`<button
        class=${how}
        aria-current=${l === level ? "step" : nothing}
        aria-label="Level ${i + 1}: ${l.title}${said}"
        title=${l.title}
        @click=${() => openLevel(app, l)}
      >
        ${i + 1}
      </button>`;
    })}
  </nav>`;
}

function result(app: GameApp, level: Level, steps: number): TemplateResult {
  const { text } = app.run.state;
  const next = levels[levels.indexOf(level) + 1];
  const took = `${steps} ${steps === 1 ? "step" : "steps"}`;
  const mine = `I broke “${level.title}” in ${took}. Par is ${level.par}.`;
  const verdict =
    steps <= level.par
      ? "The search has tried everything: nobody can do it in fewer."
      : `Par is ${level.par}: the search knows a shorter way.`;
  return html`<p class="outcome violated" role="status">
      ${icon("broken")}<span><b>Broken in ${took}.</b> ${verdict}</span>
    </p>
    <p class="actions">
      ${next ? press("Next level", () => openLevel(app, next)) : nothing}
      ${share(app, "Copy my way", mine, text)}
      ${share(
        app,
        "Copy the challenge",
        `Can you break “${level.title}” in ${level.par} steps?`,
        level.start,
      )}
    </p>`;
}

/** Copies a sentence and a link: to what was played, from its beginning, or to the bare level. */
function share(app: GameApp, name: string, said: string, text: string): TemplateResult {
  const link = app.linkTo(text, played(text)?.steps.length ? { at: -1 } : {});
  return press(name, () => app.copyText(`${said} ${link}`), !link);
}

const verbs: [RegExp, string][] = [
  [/^deliver /, "Deliver"],
  [/^duplicate /, "Duplicate"],
  [/^timeout /, "Time out"],
  [/^crash /, "Crash"],
  [/^restart /, "Restart"],
  [/ suspects /, "Suspect"],
];

/** What can be played, by what it does. */
function moves(app: GameApp, level: Level, steps: string[]): TemplateResult {
  const all = app.game.moves(level, steps);
  return html`<dl class="moves" aria-busy=${app.game.busy}>
    ${verbs.map(([verb, name]) => {
      const some = all.filter((c) => verb.test(c));
      if (!some.length) return nothing;
      return html`<dt>${name}</dt>
        <dd>
          ${repeat(
            some,
            (c) => c,
            (c) =>
              html`<button class="act" aria-label=${c} @click=${() => app.game.play(c)}>
                ${c.replace(verb, verb.source.startsWith("^") ? "" : " → ").replace("->", "→")}
              </button>`,
          )}
        </dd>`;
    })}
  </dl>`;
}

function press(text: string, click: () => void, still = false): TemplateResult {
  return html`<button class="act" ?disabled=${still} @click=${click}>${text}</button>`;
}
