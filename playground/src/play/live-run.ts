// A run without an end, and the playhead in it.
//
// The core simulates only as far as the playhead has ever been, so an action at that point simply
// extends the run. Rewinding asks the core for an earlier frame, and simulates nothing. Only an
// action in the past runs the scenario again, up to that moment.

import type { AccountLine } from "../engine/abi";
import type { Core } from "../engine/core";
import { Deed } from "../engine/core.gen";
import type { Finding, Frame } from "../engine/frame";
import { loadParser, statementOf } from "../engine/statements";
import type { Plan } from "./actions";
import { Script } from "./script";

/**
 * The simulated time at which a new cluster is first shown. By then it has a leader and a log, and
 * a write is about to begin.
 */
const OPENING_MS = 17_900;

/** The space between the playhead and the edges of the history, as a share of its width. */
const MARGIN = 0.04;

const TOO_LONG = "This run is too long for another action. Rewind it, or start a new cluster.";
const BROKEN =
  "A guarantee has failed, so this run has stopped. Rewind it, or start a new cluster.";

/** The time at which a run has stopped by itself, and the conflict that stopped it, if any. */
interface Stop {
  end: number;
  conflict?: Finding;
}

export class LiveRun {
  script = Script.fresh();
  /** The playhead, in milliseconds. */
  at = 0;
  /** How far the run has been simulated. */
  end = 0;
  /** The cluster at the playhead. */
  frame: Frame | undefined;
  /** Whether the run has reached a limit or a conflict, and cannot advance past `end`. */
  over = false;
  /** The conflict that has ended the run. */
  conflict: Finding | undefined;
  /** How many milliseconds the history shows. */
  span = 30_000;

  private historyEnd = 0;
  private queue: Promise<unknown> = Promise.resolve();
  private pending = 0;

  constructor(private core: Core) {}

  /** Whether the core is still working on an earlier request. */
  get busy(): boolean {
    return this.pending > 0;
  }

  get rewound(): boolean {
    return this.at < this.end;
  }

  /**
   * Runs a script up to time `end`. If `event` is given, the playhead then goes back to that event.
   * The default arguments open a new cluster.
   */
  open(script = Script.fresh(), end = OPENING_MS, event?: number): Promise<void> {
    return this.enqueue(async () => {
      await this.replay(script, end);
      if (event !== undefined)
        await this.show(Math.min(await this.core.live("eventTime", event), end));
    });
  }

  /** Returns the frame of an earlier moment, without moving the playhead. */
  async frameAt(at: number): Promise<Frame> {
    const { json } = await this.enqueue(() => this.core.live("frame", at, at, at));
    return JSON.parse(json) as Frame;
  }

  /** Returns the narrator's lines about the actions in the script. */
  async actionsInWords(): Promise<AccountLine[]> {
    const account = await this.enqueue(() =>
      this.core.live("account", this.script.firstActionLine),
    );
    return account.lines.filter((line) => line.byHand);
  }

  /** Moves the playhead. Past the end, this extends the run. */
  seek(at: number): Promise<void> {
    return this.enqueue(() => this.show(at));
  }

  /**
   * Calls `choose` with the cluster's state at the playhead, and runs the scenario steps that it
   * returns. If the playhead is in the past, the rest of the run is discarded. The result is "", or
   * the reason why nothing was done.
   */
  act(choose: (frame: Frame) => Plan | Promise<Plan>): Promise<string> {
    return this.enqueue(async () => {
      if (this.over && !this.rewound) return this.conflict ? BROKEN : TOO_LONG;
      const steps = this.frame ? await choose(this.frame) : "The cluster is still starting.";
      if (typeof steps === "string") return steps;
      const script = this.script.before(this.at).with(this.at, steps);
      if (script.overflows) {
        this.over = true;
        return TOO_LONG;
      }
      if (this.rewound) {
        await this.replay(script, this.at + 1);
      } else {
        await this.core.live("appendLive", script.text(), steps.length);
        this.script = script;
        await this.show(this.at + 1);
      }
      return "";
    });
  }

  /** Returns the words that identify a message in a scenario step, or "" if it is not in flight. */
  async selector(frame: Frame, message: number): Promise<string> {
    const step = await this.core.statement(Deed.Lose, frame.events - 1, message);
    return statementOf(step).args.join(" ");
  }

  /** Runs a script up to time `end`. */
  private async replay(script: Script, end: number): Promise<void> {
    await Promise.all([loadParser(this.core), this.core.live("openLive", script.text())]);
    this.script = script;
    this.end = 0;
    this.over = false;
    this.conflict = undefined;
    await this.show(end);
  }

  /**
   * Moves the playhead. The run changes only once the last frame has arrived, because the address
   * can be saved, and the screen drawn, while the core is working.
   */
  private async show(time: number, stop?: Stop): Promise<void> {
    const isOver = this.over || stop !== undefined;
    const end = stop?.end ?? this.end;
    const conflict = stop?.conflict ?? this.conflict;
    const at = Math.max(1, Math.round(isOver ? Math.min(time, end) : time));

    // The history scrolls only when the playhead would leave it.
    const margin = Math.round(this.span * MARGIN);
    const latest = Math.min(at + this.span - margin, Math.max(at, end) + margin);
    this.historyEnd = Math.max(Math.min(this.historyEnd, latest), at + margin, this.span);
    const { historyEnd } = this;
    const { json, over } = await this.core.live("frame", at, historyEnd - this.span, historyEnd);
    const frame = JSON.parse(json) as Frame;

    if (frame.conflict && !conflict) {
      // Go back to the moment of the failure, so that it does not depend on the frame rate.
      return await this.show(at, { end: frame.conflict.at + 1, conflict: frame.conflict });
    }
    if (over && !isOver) {
      // The run has stopped short of the requested time.
      return await this.show(at, { end: await this.core.live("eventTime", frame.events) });
    }

    this.frame = frame;
    this.at = at;
    this.end = Math.max(end, at);
    this.over = isOver;
    this.conflict = conflict;
  }

  /** Runs the requests one at a time, so that the playhead cannot move in the middle of one. */
  private enqueue<T>(request: () => Promise<T>): Promise<T> {
    this.pending++;
    const result = this.queue.then(request).finally(() => this.pending--);
    this.queue = result.catch(() => undefined);
    return result;
  }
}
