// Keeps a run in the page's address, and reads it back from there.

import type { Core } from "../engine/core";
import { decode, encode, isCanonical, withChecksum } from "../engine/link";
import { addressOf } from "../engine/site";
import { PLAY } from "../state/screens";
import type { LiveRun } from "./live-run";
import { Script } from "./script";

/** Safari refuses more than 100 changes of the address in 30 seconds. */
const ADDRESS_MS = 400;

/** Marks the entries of the browser's history that hold the visitor's own runs. */
const OWN = "own run";

export class Address {
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private core: Core,
    private run: LiveRun,
  ) {}

  /** Whether the address came from a link, as opposed to a reload or the Back button. */
  get isForeign(): boolean {
    return history.state !== OWN;
  }

  /** Opens the run in the address, at the time that it names. */
  async open(): Promise<void> {
    const link = await decode(await this.repaired(location.hash));
    const { script, end } = Script.read(link.text);
    await this.run.open(script, end, link.at === undefined ? undefined : Math.max(link.at, 0));
  }

  /** Puts the run into the address, so that a reload or the Back button returns to it. */
  async save(): Promise<void> {
    this.cancel();
    const before = location.hash;
    const fragment = this.run.frame && (await this.fragment(PLAY));
    // The visitor may have followed a link while the text was being compressed.
    if (fragment && location.hash === before) history.replaceState(OWN, "", addressOf(fragment));
  }

  saveSoon(): void {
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
