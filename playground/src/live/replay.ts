// Plays a real election stage by stage. It draws into elements of its own, so that Your cluster and
// the page of a shared election can both embed it, and so that it animates without redrawing them.

import { html, nothing, render, type TemplateResult } from "lit-html";
import { arrange, clamp, type Size } from "../cluster/geometry";
import { clusterView } from "../cluster/view";
import type { Election, Stage } from "../model/election";
import { type Icon, icon } from "../ui/icons";
import { durationOf, motionOf, stagePicture } from "./stage-picture";

/** A tab that was in the background continues where it was left. */
const LONGEST_FRAME_MS = 1000;
/** The cluster view is compact below this width. */
const COMPACT_WIDTH = 680;
/** A compact picture is magnified if its box is larger than this. */
const COMPACT_SIZE = { width: 400, height: 290 };

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

export class Replay {
  /** The picture, with its caption and its buttons. */
  readonly screen = element("replay");
  /** The list of all stages. */
  readonly contents = element("replay-stages");

  private index = 0;
  /** How long the stage has been shown, in milliseconds. */
  private elapsed = 0;
  private isPlaying = true;
  private lastFrame: number | undefined;
  private nextFrame = 0;

  constructor(readonly election: Election) {
    this.draw();
    // This also starts the clock, as soon as the screen has been added to the page.
    new ResizeObserver(() => this.resume()).observe(this.box);
  }

  get stage(): Stage {
    return this.election.stages[this.index]!;
  }

  private get box(): HTMLElement {
    return this.screen.querySelector(".replay-picture")!;
  }

  private get isLast(): boolean {
    return this.index === this.election.stages.length - 1;
  }

  private get isMoving(): boolean {
    return this.elapsed < motionOf(this.stage) && !reducedMotion.matches;
  }

  focus(): void {
    this.screen.querySelector<HTMLElement>(".replay-toggle")!.focus({ preventScroll: true });
  }

  /** Stays at the current stage. Its messages still move to their places. */
  pause(): void {
    this.isPlaying = false;
    this.draw();
  }

  private toggle(): void {
    if (this.isPlaying) this.pause();
    else this.show(this.isLast ? 0 : this.index, true);
  }

  private show(index: number, plays: boolean): void {
    this.index = clamp(index, 0, this.election.stages.length - 1);
    this.elapsed = 0;
    this.isPlaying = plays;
    this.resume();
  }

  private resume(): void {
    cancelAnimationFrame(this.nextFrame);
    this.lastFrame = undefined;
    this.draw();
    this.revealStage();
    this.nextFrame = requestAnimationFrame((now) => this.tick(now));
  }

  /** Scrolls the list to the current stage, as far as that does not move the picture. */
  private revealStage(): void {
    const current = this.contents.querySelector("[aria-current]")!;
    let list: HTMLElement | null = this.contents;
    while (list && !list.contains(this.screen)) {
      const stage = current.getBoundingClientRect();
      const visible = list.getBoundingClientRect();
      list.scrollTop += clamp(0, stage.bottom - visible.bottom, stage.top - visible.top);
      list = list.parentElement;
    }
  }

  private tick(now: number): void {
    if (!this.box.clientWidth) return;
    const wasMoving = this.isMoving;
    this.elapsed += Math.min(now - (this.lastFrame ?? now), LONGEST_FRAME_MS);
    this.lastFrame = now;

    if (this.isPlaying && this.elapsed >= durationOf(this.stage)) {
      if (this.isLast) this.pause();
      else this.show(this.index + 1, true);
      return;
    }
    if (wasMoving) this.drawPicture();
    if (this.isPlaying || this.isMoving)
      this.nextFrame = requestAnimationFrame((later) => this.tick(later));
  }

  private draw(): void {
    render(this.screenView(), this.screen);
    render(this.contentsView(), this.contents);
    this.drawPicture();
  }

  private drawPicture(): void {
    const { box, isMoving } = this;
    if (!box.clientWidth) return;
    const picture = stagePicture(this.election, this.index, isMoving ? this.elapsed : Infinity);
    const size = layoutSize({ width: box.clientWidth, height: box.clientHeight });
    const view = clusterView(picture, arrange(picture, size), {
      reducedMotion: reducedMotion.matches,
      resting: !isMoving,
      selected: undefined,
      verb: () => undefined,
      onNode: () => undefined,
      onMessage: () => undefined,
    });
    render(view, box);
  }

  private screenView(): TemplateResult {
    const { stage, index, isPlaying, isLast } = this;
    const turn = (name: Icon, label: string, by: number, isPossible: boolean) =>
      html`<button aria-label=${label} title=${label} aria-disabled=${!isPossible}
        @click=${() => isPossible && this.show(index + by, false)}>${icon(name)}</button>`;
    const verb = isPlaying ? "Pause" : isLast ? "Play again" : "Play";
    return html`<div class="replay-picture"></div>
      <div class="replay-caption" role="status">
        <p class="replay-sentence" .textContent=${stage.sentence}></p>
        <p class="replay-detail" .textContent=${stage.detail}></p>
      </div>
      <div class="replay-controls" role="group" aria-label="Replay">
        ${turn("back", "Previous stage", -1, index > 0)}
        <button class="replay-toggle" @click=${() => this.toggle()}>
          ${icon(isPlaying ? "pause" : "play")}<span .textContent=${verb}></span>
        </button>
        ${turn("next", "Next stage", 1, !isLast)}
      </div>`;
  }

  private contentsView(): TemplateResult {
    const item = (stage: Stage, index: number): TemplateResult => {
      const choose = (): void => {
        this.show(index, false);
        // On a phone, the list is below the picture.
        this.screen.scrollIntoView({ block: "nearest" });
      };
      return html`<li class=${stage.skipped ? "skipped" : nothing}>
        <button aria-current=${index === this.index ? "step" : nothing} @click=${choose}>
          <b .textContent=${`${index + 1}. ${stage.name}`}></b>
          <small .textContent=${stage.skipped ? "not recorded" : stage.elapsed}></small>
          <span .textContent=${stage.sentence}></span>
        </button>
      </li>`;
    };
    return html`<ol aria-label="Stages">${this.election.stages.map(item)}</ol>`;
  }
}

function element(className: string): HTMLElement {
  return Object.assign(document.createElement("div"), { className });
}

/** Returns the size to lay the picture out in. It is then scaled to fill its box. */
function layoutSize({ width, height }: Size): Size {
  const fitting = Math.min(width / COMPACT_SIZE.width, height / COMPACT_SIZE.height);
  const scale = width < COMPACT_WIDTH ? Math.max(fitting, 1) : Math.max(height / 520, 1);
  return { width: width / scale, height: height / scale };
}
