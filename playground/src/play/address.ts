// Keeps a run in the page's address, and reads it back from there.

import type { Core } from "../engine/core";
import { decode, encode, isCanonical, withChecksum } from "../engine/link";
import { addressOf } from "../engine/site";
import { loadParser } from "../engine/statements";
import { saveUnwritten, takeUnwritten } from "../state/pending-text";
import { PLAY } from "../state/screens";
import type { LiveRun } from "./live-run";
import { Script } from "./script";

/** Safari refuses more than 100 changes of the address in 30 seconds. */
const ADDRESS_MS = 400;

/** Marks the entries of the browser's history that hold the visitor's own runs. */
const OWN = "own run";

export class Address {
  private timer: ReturnType<typeof setTimeout> | undefined;
  /** The run that was on screen before a reload, until it has been opened. */
  private unwritten = takeUnwritten(location.hash);
  /** The fragment that the last write replaced. */
  private replaced: string[] = [];
  /** Whether the visitor has changed or paused the run since it was opened. */
  private isTouched = false;
  /** Whether the run came from a link, and the visitor has not acted in it since. */
  isForeign = false;
  /** Whether the URL has changed to another run or screen, which has not been opened yet. */
  private isLeaving = false;

  constructor(
    private core: Core,
    private run: LiveRun,
  ) {
    addEventListener("hashchange", () => {
      this.isLeaving = true;
      this.unwritten = undefined;
    });
    addEventListener("pagehide", () => this.saveForReload());
  }

  /** Whether there is a run to open, as opposed to a new cluster. */
  get hasRun(): boolean {
    return this.unwritten !== undefined || location.hash.includes("s=");
  }

  /** Opens the run in the address, at the time that it names. */
  async open(): Promise<void> {
    const { unwritten } = this;
    this.isForeign = unwritten?.isForeign ?? history.state !== OWN;
    const link = unwritten ?? (await decode(await this.repaired(location.hash)));
    await loadParser(this.core);
    const { script, end } = Script.read(link.text);
    try {
      await this.run.open(script, end, link.at === undefined ? undefined : Math.max(link.at, 0));
      if (unwritten?.time !== undefined) await this.run.seek(unwritten.time);
    } finally {
      this.unwritten = undefined;
    }
    // The URL may lack the last actions, or the whole run.
    if (unwritten && !this.isForeign) this.saveSoon();
  }

  /** Forgets the previous run, because another one is about to be opened. */
  reset(): void {
    this.cancel();
    this.replaced = [];
    this.isTouched = false;
    this.isLeaving = false;
    this.isForeign = false;
  }

  /** Time passes without any change of the URL, so the URL alone would lose the latest moments. */
  private saveForReload(): void {
    const { script, end, at, frame } = this.run;
    // An untouched cluster simply starts again.
    if (this.isLeaving || !(this.isTouched || this.hasRun)) return;
    const { isForeign } = this;
    // The end is 0 while a run is being replayed from its start.
    const shown = frame && end > 0 && { text: script.text(end), time: at, isForeign };
    // A second reload can come before the run of the first one has been opened.
    const run = this.unwritten ?? shown;
    // A reload uses the URL as it was when the reload began, even if it has changed since.
    if (run) saveUnwritten([...this.replaced, location.hash], run);
  }

  /** Puts the run into the address, so that a reload or the Back button returns to it. */
  async save(): Promise<void> {
    this.cancel();
    const before = location.hash;
    const fragment = this.run.frame && (await this.fragment(PLAY));
    // The visitor may have followed a link while the text was being compressed.
    if (!fragment || location.hash !== before) return;
    this.replaced = [before];
    history.replaceState(this.isForeign ? null : OWN, "", addressOf(fragment));
  }

  saveSoon(): void {
    this.isTouched = true;
    this.cancel();
    this.timer = setTimeout(() => void this.save(), ADDRESS_MS);
  }

  cancel(): void {
    clearTimeout(this.timer);
  }

  async fragment(view: string): Promise<string> {
    const { script, end, frame, rewound } = this.run;
    // If a link has no position, the Play screen opens it at the end of the run, but the Workbench
    // does not. Include the position if the visitor has rewound, or if the link is for the
    // Workbench.
    const at = frame && (rewound || view !== PLAY) ? { at: frame.events - 1 } : {};
    return withChecksum(await encode(script.text(end), { ...at, view }));
  }

  /** Repairs a link that a mail or chat program has changed. */
  private async repaired(fragment: string): Promise<string> {
    if (isCanonical(fragment)) return fragment;
    const { link, errors } = await this.core.address(fragment);
    if (link === undefined) throw new Error(errors?.[0]?.text ?? "it contains no run");
    return link;
  }
}
