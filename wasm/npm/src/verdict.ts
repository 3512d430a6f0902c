// Runs a whole scenario, either in one blocking call or in small steps (slices).

import type * as api from "@synodlab/synod";
import { Progress } from "../../../playground/src/engine/core.gen";
import type { Instance } from "../../../playground/src/engine/instance";
import { BOOLEAN, checkOptions, FUNCTION, integer, PUBLIC_URL, STRING } from "./argument";
import { callOrThrow, lastError } from "./error";
import { explainOutOfMemory, memoryLimit, start, tableBytes, withCore } from "./program";
import { linkTo, read } from "./source";

// `bytes` is limited to 1 GiB. A search's state tables take up to three times that size while they
// grow, and WebAssembly can address only 4 GiB.
const BOUNDS = { case: STRING, states: integer(1, 2 ** 31 - 1), bytes: integer(1, 2 ** 30) };

const TURN_MS = 30;
/**
 * The maximum number of calls to `advance` before yielding to the event loop. A time limit alone is
 * not enough, because a Worker's clock does not advance while it computes.
 */
const TURN_SLICES = 64;

/** With `mustSearch`, a scenario without an `explore` line is searched too. */
function begin(
  core: Instance,
  text: string,
  options: api.ExploreOptions,
  mustSearch: boolean,
): void {
  const { states = 0, actors = false, symmetry = false } = options;
  const size = core.input(`${options.case ?? ""}\0${text}`);
  const bytes = tableBytes(options.bytes);
  callOrThrow(core, "openFile", size, states, bytes, +actors, +symmetry, +mustSearch);
}

/**
 * Runs a small part of the scenario. Returns the verdict once the scenario has finished, and
 * undefined before that.
 */
function advance(core: Instance): api.Verdict | undefined {
  const progress = core.call("advanceFile");
  if (progress === Progress.Failed) throw lastError(core);
  return progress === Progress.Ended ? (core.json() as api.Verdict) : undefined;
}

function runningSearch(core: Instance): api.Exploration | undefined {
  if (!core.call("searching")) return undefined;
  core.call("searches");
  return (core.json() as api.Exploration[]).find((search) => !search.over);
}

export const run: typeof api.run = async (source, options = {}) => {
  checkOptions(options, { ...BOUNDS, publicUrl: PUBLIC_URL });
  const maxBytes = memoryLimit(options.bytes);
  const scenario = await read(source, maxBytes);
  const link = await linkTo(scenario, {}, options.publicUrl);
  return withCore((core) => {
    begin(core, scenario.text, options, false);
    for (;;) {
      const verdict = advance(core);
      if (verdict) return { ...verdict, link };
    }
  }, maxBytes);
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
  const maxBytes = memoryLimit(options.bytes);
  const { text } = await read(source, maxBytes);
  return runInSlices(await start(maxBytes), text, options).catch((error: unknown) => {
    throw explainOutOfMemory(error, maxBytes);
  });
};

async function runInSlices(
  core: Instance,
  text: string,
  options: api.ExploreOptions,
): Promise<api.Verdict> {
  const { onProgress, signal } = options;
  begin(core, text, options, true);
  // At first, do little work before yielding, so that even a small search reports progress.
  for (let slices = 1; ; slices = Math.min(2 * slices, TURN_SLICES)) {
    signal?.throwIfAborted();
    const until = performance.now() + TURN_MS;
    for (let i = 0; i < slices && performance.now() < until; i++) {
      const verdict = advance(core);
      if (verdict) return verdict;
    }
    const search = onProgress && runningSearch(core);
    if (search) onProgress(search);
    // Yield with a task rather than a microtask, so that a click or timer that aborts the search
    // can run.
    await new Promise((resume) => setTimeout(resume));
  }
}
