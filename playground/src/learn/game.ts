// The game "Break it". Each level is a protocol with one wrong rule, and the player delivers every
// message. Each move is a line of the scenario, so the scenario holds the whole game and its link
// replays it.

import { html, nothing, type TemplateResult } from "lit-html";
import { repeat } from "lit-html/directives/repeat.js";
import type { App } from "../app";
import { Deed } from "../engine/core.gen";
import { hasParser, type Statement, statementOf } from "../engine/statements";
import type { Trace } from "../model/trace";
import type { ExploreApp } from "../panels/explore";
import { questionLine } from "../panels/explore";
import { capital } from "../panels/search-results";
import type { Session } from "../state/session";
import type { Offer, Store } from "../state/store";
import { icon } from "../ui/icons";
import { workbenchButton } from "./lesson-page";
import { allowed, isFair, type Level, levels, parseGame } from "./levels";

/** The app, with the state of the game. */
export interface GameApp extends ExploreApp {
  game: Game;
}

const KEY = "synod-levels";

export class Game {
  /** The possible next steps of a run. The previous run's list stays until the new one arrives. */
  private choices: { trace: Trace | undefined; list: string[]; known: boolean } = {
    trace: undefined,
    list: [],
    known: false,
  };
  /** A step that was chosen while the previous one was still running. */
  private queuedStep = "";
  /** The player's best number of steps for each level, by the level's key. */
  private best: Record<string, number> = saved();

  constructor(
    private store: Store,
    private session: Session,
  ) {}

  /** Returns the moves that the player may make next. */
  moves(level: Level, steps: string[]): string[] {
    const { trace, verdict, pending } = this.session.run.state;
    if (this.choices.trace !== trace && verdict && !pending) void this.loadChoices(trace);
    return allowed(level, steps, this.choices.list);
  }

  private async loadChoices(trace: Trace): Promise<void> {
    this.choices = { trace, list: this.choices.list, known: false };
    const list = await this.session.core.choices();
    if (trace !== this.choices.trace) return;
    this.choices = { trace, list, known: true };
    const { queuedStep } = this;
    this.queuedStep = "";
    if (list.includes(queuedStep)) this.play(queuedStep);
    this.store.changed();
  }

  /** Whether the last step is still running, so that the next moves are not known yet. */
  get busy(): boolean {
    const { trace, pending } = this.session.run.state;
    return pending || trace !== this.choices.trace || !this.choices.known;
  }

  play(step: string): void {
    const { text } = this.session.run.state;
    if (this.busy) this.queuedStep = step;
    else void this.session.replace(`${text}${step}\n`);
  }

  /** Delivers a message that was clicked in the picture, if a level is being played. */
  deliver(message: number): boolean {
    const { text, trace, pending } = this.session.run.state;
    if (!parseGame(text) || pending) return false;
    void this.session.core
      .statement(Deed.Deliver, trace.count - 1, message)
      .then((step) => step && this.play(step));
    return true;
  }

  undo(): void {
    void this.session.replace(
      this.session.run.state.text.split("\n").toSpliced(-2, 1).join("\n"),
    );
  }

  /** Records a solution with `steps` steps, and returns the player's best score for the level. */
  record({ key }: Level, steps = Infinity): number {
    const best = Math.min(this.best[key] ?? Infinity, steps);
    if (best !== (this.best[key] ?? Infinity)) {
      this.best[key] = best;
      try {
        localStorage.setItem(KEY, JSON.stringify(this.best));
      } catch {
        // Without storage, the score lasts until the tab is closed.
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

/** Opens a level. The default is the first level that the player has not solved. */
export function openLevel(app: GameApp, level?: Level): void {
  const next = level ?? levels.find((l) => app.game.record(l) === Infinity) ?? levels[0]!;
  app.openText(next.start);
}

/** Whether the run is a level of the game. */
export function isGame({ run }: App): boolean {
  return parseGame(run.state.text) !== undefined;
}

/** The game's panel, or undefined if the run is not a level. */
export function game(app: GameApp): TemplateResult | undefined {
  const { text, verdict, pending } = app.run.state;
  const now = parseGame(text);
  if (!now) return undefined;
  const { level, steps } = now;
  // While a run is pending, `verdict` still belongs to the previous run.
  const finalVerdict = pending ? undefined : verdict;
  const broken = finalVerdict?.checks.some((c) => c.name === level.goal && c.status === "breaks");
  const { about, searches } = app.question;
  // A level with a correct protocol cannot be broken, so the player wins it by searching all its
  // states. Only the first of the searches must finish, because it covers all the moves that the
  // level allows.
  const asked = !level.goal && about?.trace === app.run.state.trace;
  const proved = asked && searches[0]?.result.complete;
  const fair = !hasParser() || isFair(level, steps);
  if (broken && fair) app.game.record(level, steps.length);
  if (proved) app.game.record(level, 0);
  return html`<div class="game">
    ${heading(app, level)}
    <h1>${level.title}</h1>
    <p class="about">${level.about}</p>
    <p class="score">
      <span><b>${steps.length}</b> ${steps.length === 1 ? "step" : "steps"}</span>
      ${level.goal ? html`<span>par <b>${level.par}</b></span>` : nothing}
      ${button("Undo", () => app.game.undo(), !steps.length)}
      ${button("Start again", () => void app.session.replace(level.start), !steps.length)}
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
    <p class="aids">${workbenchButton(app)}</p>
    ${proved ? html`<p>No order of the remaining deliveries breaks Paxos.</p>` : nothing}
  </div>`;
}

function heading(app: GameApp, level: Level): TemplateResult {
  return html`<nav class="levels" aria-label="Levels of the game">
    <span>Break it</span>
    ${levels.map((l, i) => {
      const done = app.game.record(l);
      const how = done === Infinity ? "" : done <= l.par || !l.goal ? "par" : "done";
      const caption = how === "par" ? ", solved at par" : how ? `, broken in ${done} steps` : "";
      return html`<button
        class=${how}
        aria-current=${l === level ? "step" : nothing}
        aria-label="Level ${i + 1}: ${l.title}${caption}"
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
      ? "An exhaustive search shows that no shorter solution exists."
      : `The shortest solution has ${level.par} steps.`;
  return html`<p class="outcome violated" role="status">
      ${icon("broken")}<span><b>Broken in ${took}.</b> ${verdict}</span>
    </p>
    <p class="actions">
      ${next ? button("Next level", () => openLevel(app, next)) : nothing}
      ${share(app, "Copy my solution", mine, text)}
      ${share(
        app,
        "Copy the challenge",
        `Can you break “${level.title}” in ${level.par} steps?`,
        level.start,
      )}
    </p>`;
}

/**
 * Renders a button that copies a sentence and a link. The link leads to a solution, or to the
 * unsolved level.
 */
function share(app: GameApp, name: string, caption: string, text: string): TemplateResult {
  const link = app.linkTo(text, parseGame(text)?.steps.length ? { at: -1 } : {});
  return button(name, () => app.copyGameLink(caption, link), !link);
}

const faults: [keyword: string, name: string][] = [
  ["duplicate", "Duplicate"],
  ["timeout", "Time out"],
  ["crash", "Crash"],
  ["restart", "Restart"],
  ["suspects", "Suspect"],
];

/** Returns the moves that involve a node, such as a crash or timeout, as entries of its menu. */
export function nodeMoves(app: GameApp, name: string): Offer[] | undefined {
  const now = parseGame(app.run.state.text);
  if (!now) return undefined;
  return app.game
    .moves(now.level, now.steps)
    .map(statementOf)
    .filter((move) => !move.message && move.nodes[0] === name)
    .map(({ text }) => [capital(text), () => app.game.play(text)]);
}

/**
 * Renders the possible moves, grouped by kind. The list of deliveries is collapsed, because the
 * player can deliver a message by clicking it.
 */
function moves(app: GameApp, level: Level, steps: string[]): TemplateResult {
  const all = app.game.moves(level, steps).map(statementOf);
  const movesWith = (keyword: string) => all.filter((move) => move.keyword === keyword);
  const label = ({ keyword, args, nodes, to }: Statement) =>
    (keyword === "suspects" ? [nodes, "->", to] : args).join(" ").replace("->", "→");
  const buttons = (keyword: string) =>
    repeat(
      movesWith(keyword),
      (move) => move.text,
      (
        move,
      ) => html`<button class="act" aria-label=${move.text} @click=${() => app.game.play(move.text)}>
        ${label(move)}
      </button>`,
    );
  const hint = movesWith("deliver").length
    ? "Click a message to deliver it."
    : "No message can be delivered.";
  return html`<p class="do prompt">${icon("hand")}<span>${hint}</span></p>
    <div class="moves" aria-busy=${app.game.busy}>
      ${faults
        .filter(([keyword]) => movesWith(keyword).length)
        .map(([keyword, name]) => html`<p><span>${name}</span>${buttons(keyword)}</p>`)}
      <details><summary>Deliver from a list</summary><p>${buttons("deliver")}</p></details>
    </div>`;
}

function button(text: string, click: () => void, still = false): TemplateResult {
  return html`<button class="act" ?disabled=${still} @click=${click}>${text}</button>`;
}
