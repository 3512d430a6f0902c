// Subclasses of Replicated that must compile. They are never run.

import { Replicated } from "@synodlab/synod";
import * as small from "@synodlab/synod/replicated";

/** The main entry point leaves these names to the subclass. */
export abstract class OwnMembers extends Replicated<number> {
  constructor(
    private ctx: { id: string },
    private env: { NAME: string },
  ) {
    super(ctx, env);
  }

  alarm(info: { retryCount: number }) {
    return [this.ctx.id, this.env.NAME, info.retryCount];
  }
}

export abstract class InheritedMembers extends small.Replicated<number, null, { STEP: number }> {
  apply(command: number, time: number, version: number) {
    this.proposeAt(time + this.env.STEP, command + version);
    // @ts-expect-error: the command must be a number
    this.proposeAt(time, "text");
  }
}

// @ts-expect-error: apply, save and restore are missing
export class Incomplete extends small.Replicated {}
