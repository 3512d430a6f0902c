// Draws one run.

import type * as api from "@synodlab/synod";
import type { Describe } from "../../../playground/src/engine/abi";
import { MAX_INPUT } from "../../../playground/src/engine/core.gen";
import type { Instance } from "../../../playground/src/engine/instance";
import { BOOLEAN, check, checkOptions, integer, oneOf, STRING } from "./argument";
import { callOrThrow } from "./error";
import { withCore } from "./program";
import { linkTo, MAX_NUMBER, parse, resolve, SELECTION, select, traceLink } from "./source";

// The order of these names must match the core's numbering.
const THEMES = ["auto", "light", "dark"];
const DETAILS = ["all", "messages", "story"];

export interface Picture {
  svg: string;
  link: string;
  describe: Describe;
  verdict: api.RunVerdict;
}

/** Returns the link for a scenario or trace, and a function that loads it into the core. */
async function prepare(
  opened: api.Opened,
  options: api.Selection,
): Promise<{ link: string; begin: (core: Instance) => void }> {
  if (opened.trace) {
    const begin = (core: Instance) => {
      const lines = new TextEncoder().encode(opened.text);
      core.call("openfeed", core.input(""), 0);
      for (let at = 0; at < lines.length; at += MAX_INPUT)
        core.call("feed", core.inputBytes(lines.subarray(at, at + MAX_INPUT)));
      core.call("endfeed");
    };
    return { link: await traceLink(opened, options.publicUrl), begin };
  }
  const scenario = await parse(opened);
  const view = select(scenario, options);
  const { case: index = 0, run = 0, control = -1 } = view;
  return {
    link: await linkTo(scenario, view, options.publicUrl),
    begin: (core) => {
      callOrThrow(core, "openControl", core.input(scenario.text), index, run, control);
      core.call("correctHeading", core.input(scenario.text), Number(control >= 0));
    },
  };
}

/** Draws one run. Unless the options set a spacing, `fit` computes one from the number of nodes. */
export async function draw(
  source: api.Source,
  options: api.SvgOptions,
  fit?: (nodes: number) => number,
): Promise<Picture> {
  checkOptions(options, {
    ...SELECTION,
    theme: oneOf(THEMES),
    detail: oneOf(DETAILS),
    words: STRING,
    vertical: BOOLEAN,
    spacing: integer(24, 1024),
    heading: BOOLEAN,
    from: integer(0, MAX_NUMBER),
    to: integer(1, MAX_NUMBER),
  });
  const { words = "", from = 0, to = 0, vertical = false, heading = true } = options;
  if (to) check("to", to, integer(from + 1, MAX_NUMBER));
  const theme = THEMES.indexOf(options.theme ?? "auto");
  const detail = DETAILS.indexOf(options.detail ?? "all");
  const { link, begin } = await prepare(await resolve(source), options);
  return withCore((core) => {
    begin(core);
    callOrThrow(core, "describe");
    const describe = core.json() as Describe;
    if (words) check("words", words, oneOf(describe.vocabularies));
    const spacing = options.spacing ?? fit?.(describe.nodes.length) ?? 0;
    const size = core.input(`${words}\0${link}`);
    callOrThrow(core, "draw", size, theme, detail, spacing, from, to, +vertical, +heading);
    const svg = core.out();
    callOrThrow(core, "verdict");
    return { svg, link, describe, verdict: core.json() as api.RunVerdict };
  });
}

export const svg: typeof api.svg = async (source, options = {}) =>
  (await draw(source, options)).svg;
