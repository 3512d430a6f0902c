// A class whose method runs any function that a test gives it.

import { replicate } from "@synodlab/synod";
import type { Platform } from "../../src/testing/platform";
import { type Context, client, Store } from "./fixtures";

// biome-ignore lint/suspicious/noExplicitAny: the cases use members that the types rightly lack
export type Anything = any;

export type Script = (ctx: Context & Anything, env: Anything) => unknown;

export class Scripted extends Store {
  static script: Script;

  run(): unknown {
    return Scripted.script(this.ctx, this.env);
  }

  /** Counts, awaits, and then hides whatever the function throws. */
  async swallow(): Promise<void> {
    this.add();
    await Promise.resolve();
    try {
      await this.run();
    } catch {
      // A refusal must fail the call even so.
    }
  }
}

export const SCRIPTED = replicate(Scripted);

export function run(platform: Platform, script: Script): Promise<unknown> {
  Scripted.script = script;
  return client<Scripted>(platform).run();
}
