// Runs all of a scenario: at once, or in slices.

import type * as api from "@synodlab/synod";
import { Progress } from "../../../playground/src/engine/core.gen";
import type { Instance } from "../../../playground/src/engine/instance";
import { BOOLEAN, checkOptions, FUNCTION, integer, PUBLIC_URL, STRING } from "./argument";
import { failure, must } from "./error";
import { boundFor, explain, start, tableBytes, withCore } from "./program";
import { linkTo, read } from "./source";

// Tables take up to three times their size while they grow, and WebAssembly has 4 GiB.
const BOUNDS = { case: STRING, states: integer(1, 2 ** 31 - 1), bytes: integer(1, 2 ** 30) };

const TURN_MS = 30;
/** A Worker's clock stands still while it computes, so a turn also ends by count. */
const TURN_SLICES = 64;

function begin(core: Instance, text: string, options: api.ExploreOptions): void {
  const { states = 0, actors = false, symmetry = false } = options;
  const size = core.input(`${options.case ?? ""}\0${text}`);
  must(core, "openFile", size, states, tableBytes(options.bytes), +actors, +symmetry);
}

/** Does one slice. The last one gives the verdict. */
function advance(core: Instance): api.Verdict | undefined {
  const progress = core.call("advanceFile");
  if (progress === Progress.Failed) throw failure(core);
  return progress === Progress.Ended ? (core.json() as api.Verdict) : undefined;
}

function searchUnderWay(core: Instance): api.Exploration | undefined {
  if (!core.call("searching")) return undefined;
  core.call("searches");
  return (core.json() as api.Exploration[]).find((search) => !search.over);
}

export const run: typeof api.run = async (source, options = {}) => {
  checkOptions(options, { ...BOUNDS, publicUrl: PUBLIC_URL });
  const most = boundFor(options.bytes);
  const scenario = await read(source, most);
  const link = await linkTo(scenario, {}, options.publicUrl);
  return withCore((core) => {
    begin(core, scenario.text, options);
    for (;;) {
      const verdict = advance(core);
      if (verdict) return { ...verdict, link };
    }
  }, most);
};

export const explore: typeof api.explore = async (source, options = {}) => {
  checkOptions(options, {
    ...BOUNDS,
    actors: BOOLEAN,
    symmetry: BOOLEAN,
    onProgress: FUNCTION,
    signal: ["an AbortSignal", (v) => v instanceof AbortSignal],
  });
  options.signal?.throwIfAborted();
  const most = boundFor(options.bytes);
  const { text } = await read(source, most);
  return inTurns(await start(most), text, options).catch((error: unknown) => {
    throw explain(error, most);
  });
};

async function inTurns(
  core: Instance,
  text: string,
  options: api.ExploreOptions,
): Promise<api.Verdict> {
  const { onProgress, signal } = options;
  begin(core, text, options);
  // The first turns are short, so that a caller hears of a small search too.
  for (let slices = 1; ; slices = Math.min(2 * slices, TURN_SLICES)) {
    signal?.throwIfAborted();
    const until = performance.now() + TURN_MS;
    for (let i = 0; i < slices && performance.now() < until; i++) {
      const verdict = advance(core);
      if (verdict) return verdict;
    }
    const search = onProgress && searchUnderWay(core);
    if (search) onProgress(search);
    // A task, not a microtask: the click or the timer that aborts must get its turn.
    await new Promise((resume) => setTimeout(resume));
  }
}
