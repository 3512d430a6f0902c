// The Play screen: a running cluster, one instruction, and a row of actions. The rest is behind
// the More button.

import { html, nothing, render, type TemplateResult } from "lit-html";
import { arrange, type Geometry, messagePoint, type Size } from "../cluster/geometry";
import { historySpan } from "../cluster/history";
import { clusterView } from "../cluster/view";
import type { Core } from "../engine/core";
import type { Frame } from "../engine/frame";
import { addressOf } from "../engine/site";
import { isPlayAddress } from "../state/screens";
import type { Offer } from "../state/store";
import { oncePerDoubleClick } from "../ui/double-click";
import { pageHeader } from "../ui/navigation";
import { actionBar } from "./action-bar";
import { toggleLink, toggleServer } from "./actions";
import { instruction, problem } from "./brief";
import { Controller } from "./controller";
import { backToNow, controls, progress, rewindableHistory } from "./controls";
import { listenDrops } from "./drop";
import { ending } from "./ending";
import { newestSlotsTable, showingConflict } from "./log-table";
import { menuButtons, messageMenu, serverMenu } from "./menus";
import { panel } from "./panel";
import { copyLink, openShare } from "./share";

const TOAST_MS = 6000;
/** A toast with a button stays longer, so that there is time to press it. */
const OFFER_MS = 10_000;

/**
 * Replaces the page with the Play screen, and starts its cluster. `opening` is the recorded first
 * frame, if the address opens a new cluster.
 */
export async function startPlay(
  core: Core,
  toggleTheme: () => void,
  opening?: Frame,
): Promise<void> {
  await new Screen(core, toggleTheme).start(opening);
}

class Screen {
  private play: Controller;
  private root = document.createElement("div");
  private toast = document.getElementById("toast")!;
  private toastTimer: ReturnType<typeof setTimeout> | undefined;
  private reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
  private clusterSize: Size = { width: 0, height: 0 };
  private historySize: Size = { width: 0, height: 0 };
  /** Where the mouse is, while it is over the cluster. */
  private mouse: { x: number; y: number } | undefined;
  /** The element that had the focus before a menu opened. */
  private beforeMenu: Element | null = null;
  private pressedBackdrop = false;

  constructor(
    core: Core,
    private toggleTheme: () => void,
  ) {
    this.play = new Controller(
      core,
      () => this.draw(),
      (text, offers) => this.notify(text, offers),
    );
  }

  async start(opening: Frame | undefined): Promise<void> {
    this.root.id = "play";
    document.body.className = "playing";
    document.body.replaceChildren(this.root, this.toast);
    document.title = "Synod: a Paxos cluster to play with";
    this.draw();
    this.measure();
    const observer = new ResizeObserver(() => this.measure());
    for (const part of [".ring", ".past"]) observer.observe(this.part(part));
    document.addEventListener("keydown", (event) => this.onKey(event));
    listenDrops(this.play);
    addEventListener("hashchange", () => {
      // Another address has another run, so it must not show the recorded frame.
      if (this.play.loading) location.reload();
      else if (isPlayAddress(location.hash)) void this.play.openAddress();
    });
    if (opening && !this.play.address.hasRun) this.play.showRecorded(opening);
    await this.play.openAddress();
  }

  private notify(text: string, offers: Offer[] = []): void {
    this.toast.textContent = text;
    for (const [name, act] of offers) {
      const button = document.createElement("button");
      button.className = "jump";
      button.textContent = name;
      button.onclick = act;
      this.toast.append(" ", button);
    }
    clearTimeout(this.toastTimer);
    const duration = offers.length ? OFFER_MS : TOAST_MS;
    this.toastTimer = setTimeout(() => this.toast.replaceChildren(), duration);
  }

  private part(selector: string): HTMLElement {
    return this.root.querySelector(selector)!;
  }

  private focus(selector: string): void {
    this.root.querySelector<HTMLElement>(selector)?.focus({ preventScroll: true });
  }

  private measure(): void {
    const size = (box: Element) => ({ width: box.clientWidth, height: box.clientHeight });
    this.clusterSize = size(this.part(".ring"));
    this.historySize = size(this.part(".past"));
    this.play.run.span = historySpan(this.clusterSize.width);
    this.play.refresh();
  }

  private draw(): void {
    const [menu, card] = [".popup", ".ending"].map((part) => this.root.querySelector(part));
    const failure = this.root.querySelector(".ending.failed");
    const focused = document.activeElement;
    render(this.template(), this.root);
    if (this.play.hasMenu && !menu) {
      this.beforeMenu = focused;
      this.focus(".popup :is(summary, button)");
    } else if (!this.play.hasMenu && menu?.contains(focused))
      (this.beforeMenu as HTMLElement | null)?.focus({ preventScroll: true });
    const appeared = this.part(failure ? ".ending:not(.failed)" : card ? ".failed" : ".ending");
    // A new card takes the focus, unless the visitor is moving the playhead or typing.
    if (appeared && !focused?.matches("input, .controls .square")) {
      if (!this.play.playing || !focused?.isConnected) this.focus(".ending");
      this.reveal(appeared);
    } else if (card && !card.isConnected) {
      if (card.contains(focused)) this.focus(".toggle");
      this.part(".guide").scrollTo(0, 0);
      scrollTo(0, 0);
    } else if (focused && !focused.isConnected && !menu) this.focus(".toggle");
    // A message can move under a stationary mouse, which fires no event, so check in every frame.
    const under = this.mouse && document.elementFromPoint(this.mouse.x, this.mouse.y);
    this.play.pointing = Boolean(under?.closest(".message:not(.held)"));
    if (!this.play.pointing) this.mouse = undefined;
  }

  /** Scrolls to a new card. On an upright phone, the whole cluster stays in sight above it. */
  private reveal(card: HTMLElement): void {
    // A shared run must be read from the top, where it is introduced.
    if (this.play.shared) return;
    card.scrollIntoView({ block: "nearest" });
    if (innerHeight > innerWidth) this.part(".ring").scrollIntoView({ block: "nearest" });
  }

  private template(): TemplateResult {
    const { play } = this;
    const { frame } = play.run;
    const more = frame && play.showsMore;
    return html`<header @click=${(event: MouseEvent) => this.leave(event)}>
        ${pageHeader({
          screen: "play",
          toggleTheme: this.toggleTheme,
          copyLink: () => void copyLink(play),
          share: (button) => openShare(play, button),
        })}
      </header>
      <main class=${play.loading ? "loading" : nothing}
        data-at=${frame?.at ?? nothing} data-events=${frame?.events ?? nothing}>
        <div class="guide" @click=${(event: MouseEvent) => this.leave(event)}>
          ${problem()} ${frame ? [instruction(play), ending(play, frame)] : nothing}
          ${more ? panel(play, frame) : nothing}
        </div>
        <div class="scene">
          <div class="ring" @pointermove=${(event: PointerEvent) => this.trackPointer(event)}
            @pointerleave=${() => (this.mouse = undefined)}>
            ${frame ? this.cluster(frame) : nothing} ${this.notice()} ${backToNow(play)}
            <button class="button show-legend" aria-label="Legend" aria-haspopup="dialog"
              @click=${() => play.openDialog("legend")}><span>Legend</span></button>
          </div>
          ${this.narration(frame)}
        </div>
        ${frame ? actionBar(play, frame) : nothing}
        <div class="past" ?hidden=${!more}>${more ? this.past(frame) : nothing}</div>
        ${more ? html`<div class="controls">${controls(play)}</div>` : nothing}
      </main>`;
  }

  private cluster(frame: Frame): TemplateResult {
    const { play } = this;
    const { selected } = play;
    // In a low window, the ring leaves the logs to the table, because they would overlap.
    const { width, height } = this.clusterSize;
    const crowded = play.showsMore && play.showsLogs && width >= 680 && height < 330;
    const geometry = arrange(crowded ? { ...frame, longestCell: 0 } : frame, this.clusterSize);
    const view = clusterView(showingConflict(frame, geometry.cells), geometry, {
      reducedMotion: this.reducedMotion.matches,
      // A message with an open menu stays on its link, where the menu points. With reduced
      // motion, messages rest during playback too, so that pausing does not move them.
      resting: play.exhausted || (!selected && (!play.playing || this.reducedMotion.matches)),
      selected: selected?.id,
      suggested: play.hint?.servers,
      verb: ({ role }) =>
        role === "client" ? undefined : role === "stopped" ? "Restart" : "Stop",
      onNode: (node) => void play.act((now) => toggleServer(now, node)),
      onLink: (a, b) => void play.act((now) => toggleLink(now, a, b)),
      onMessage: (message) => play.select({ message }),
    });
    return html`${view} ${menuButtons(play, frame, geometry)}
      ${play.hasMenu ? this.menu(frame, geometry) : nothing}`;
  }

  private menu(frame: Frame, g: Geometry): TemplateResult {
    const { play } = this;
    const { selected } = play;
    const still = this.reducedMotion.matches;
    const menu = selected
      ? messageMenu(play, frame, g, selected, messagePoint(g, selected, still))
      : serverMenu(play, frame, g, play.selectedServer!);
    // The backdrop catches the click that closes the menu, which would otherwise stop a server.
    return html`<div class="backdrop" @pointerdown=${() => (this.pressedBackdrop = true)}
      @click=${() => this.dismiss()}></div>${menu}`;
  }

  private narration(frame: Frame | undefined): TemplateResult {
    const { conflict, survival, result, run } = this.play;
    // The cluster runs on after a success. The caption stays with it until the visitor acts again.
    const hasActed = survival && (run.script.actions.at(-1)?.at ?? 0) > survival.at;
    const lingers = frame && result && !conflict && !hasActed;
    const [sentence = "Starting the cluster…", detail = ""] = lingers
      ? [result, `Now: ${frame.sentence}`]
      : [frame?.sentence, frame?.detail];
    return html`<div class="narration ${lingers || conflict ? "of-result" : ""}">
      <p class="says" role="status" .textContent=${sentence}></p>
      <p class="because" .textContent=${detail}></p>
      <p class="progress" role="status" .textContent=${frame ? progress(this.play, frame) : ""}></p>
    </div>`;
  }

  private past(frame: Frame): TemplateResult {
    const { play, historySize: size } = this;
    // The recorded history covers a span of time that does not suit every window.
    if (play.loading && !play.showsLogs) return html``;
    return play.showsLogs
      ? newestSlotsTable(frame, size.width)
      : rewindableHistory(play, frame, size);
  }

  /** Explains why time has stopped, after a failure or at a limit. */
  private notice(): TemplateResult | typeof nothing {
    const { play } = this;
    if (!play.exhausted || play.conflict) return nothing;
    const text = play.failure
      ? `The simulation has stopped: ${play.failure}.`
      : "This cluster has reached the limit on the length of a run. You can still rewind it.";
    return html`<div class="limit" role="alert">
      <p .textContent=${text}></p>
      <button class="button filled" @click=${oncePerDoubleClick(() => play.start(play.step))}>
        Start a new cluster
      </button>
    </div>`;
  }

  /** Closes the menu, unless this click is the end of the tap that opened it. */
  private dismiss(): void {
    if (this.pressedBackdrop) this.play.select(undefined);
    this.pressedBackdrop = false;
  }

  private trackPointer(event: PointerEvent): void {
    if (event.pointerType === "mouse") this.mouse = { x: event.clientX, y: event.clientY };
  }

  /** Saves the run in the address before a link is followed, so that Back returns to it. */
  private leave(event: MouseEvent): void {
    const link = (event.target as Element).closest("a");
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    const target = link.getAttribute("href")!;
    const address = target.startsWith("#") ? addressOf(target) : link.href;
    if (!link.ariaCurrent) void this.play.address.save().then(() => location.assign(address));
  }

  private onKey(event: KeyboardEvent): void {
    const target = event.target as Element;
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
    if (
      target.matches("input, select") ||
      (event.key === " " && target.matches("button, summary"))
    )
      return;
    const { play } = this;
    const keys: Record<string, () => void> = {
      " ": () => play.togglePlaying(),
      ArrowLeft: () => play.nudge(-1),
      ArrowRight: () => play.nudge(1),
      Escape: () => play.select(undefined),
      m: () => play.catchMessage(),
    };
    const stopOrRestart = () => void play.act((now) => toggleServer(now, Number(event.key) - 1));
    const action = /^[1-9]$/.test(event.key) ? stopOrRestart : keys[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  }
}
