// From a text, a link or an id to a scenario, and from a scenario to its link.

import type * as api from "@synodlab/synod";
import type { Parsed } from "../../../playground/src/engine/abi";
import {
  encode,
  readNamed,
  readView,
  seal,
  type View,
} from "../../../playground/src/engine/link";
import { check, checkOptions, integer, PUBLIC_URL, type Rule, STRING } from "./argument";
import { must, reason, refusal } from "./error";
import { withCore } from "./program";

/** A link has nine digits for a number. */
export const MAX_NUMBER = 999_999_999;
const NUMBER = integer(0, MAX_NUMBER);

export const SELECTION: Record<keyof api.Selection, Rule> = {
  case: ["a name or a number", (v) => typeof v === "string" || NUMBER[1](v)],
  run: NUMBER,
  control: NUMBER,
  publicUrl: PUBLIC_URL,
};

export interface Scenario {
  text: string;
  view: View;
  parsed: Parsed;
}

function call(name: string, text: string): Promise<string> {
  return withCore((core) => {
    must(core, name, core.input(text));
    return core.out();
  });
}

/** What an id of the library says, alone or at the end of a URL. */
function named(text: string) {
  try {
    return readNamed(`#${text.trim().replace(/^[^\s#]*#/, "")}`);
  } catch (error) {
    throw refusal(reason(error));
  }
}

export const open: typeof api.open = async (link) => {
  check("link", link, STRING);
  const short = named(link);
  if (short) return { text: await call("libraryText", short.id), ...short.view };
  return { text: await call("linkText", link), ...readView(await call("address", link)) };
};

export async function read(source: api.Source): Promise<Scenario> {
  check("the scenario", source, STRING);
  const linked =
    (await withCore((core) => core.call("islink", core.input(source)))) || named(source);
  // No scenario is a single word. This one may be the name of a file.
  if (!linked && /^\S+$/.test(source.trim()))
    throw refusal(`${source.trim().slice(0, 60)} is no scenario, link or id of the library`);
  const { text, ...view } = linked ? await open(source) : { text: source };
  return { text, view, parsed: JSON.parse(await call("parse", text)) };
}

/** The view of the run that the options select, or else the scenario's link. */
export function select({ parsed, view }: Scenario, options: api.Selection): View {
  const names = parsed.cases.map((c) => c.name);
  // What a link says of one case means nothing in another.
  const linked = options.case === undefined ? view : {};
  const { case: which = linked.case ?? 0, run = linked.run, control = linked.control } = options;
  const index = typeof which === "string" ? names.indexOf(which) : which;
  const found = parsed.cases[index];
  if (!found) throw refusal(`there is no case ${which}; expected ${names.join(", ") || "none"}`);
  if (run && run >= found.runs)
    throw refusal(`there is no run ${run}: the case has ${found.runs}, counted from 0`);
  const controls = found.controls.length;
  if (control !== undefined && control >= controls)
    throw refusal(`there is no control ${control}: the case has ${controls}, counted from 0`);
  const same = run === linked.run && control === linked.control;
  return {
    ...(same ? linked : {}),
    ...(index ? { case: index } : {}),
    ...(run ? { run } : {}),
    ...(control === undefined ? {} : { control }),
  };
}

export async function linkTo(scenario: Scenario, view: View, publicUrl = ""): Promise<string> {
  return publicUrl + seal(await encode(scenario.parsed.canonical, view));
}

export const link: typeof api.link = async (source, options = {}) => {
  checkOptions(options, { ...SELECTION, at: integer(-1, MAX_NUMBER) });
  const scenario = await read(source);
  const view = select(scenario, options);
  if (options.at !== undefined) view.at = options.at;
  return linkTo(scenario, view, options.publicUrl);
};
