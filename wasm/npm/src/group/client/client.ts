// The client that `group` returns. It runs in the calling Worker, and validates the arguments.

import type * as api from "@synodlab/synod";
import {
  BOOLEAN,
  check,
  checkOptions,
  integer,
  PUBLIC_URL,
  type Rule,
  STRING,
} from "../../argument";
import { Address } from "../common/address";
import { readBackup } from "../common/backup";
import { trackDoubt } from "../common/doubt";
import { REMEMBER_MS } from "../common/entry";
import { GroupError } from "../common/errors";
import { NODES, UNMOVED } from "../common/places";
import type { Namespace } from "../common/runtime";
import { ALREADY_IMPORTED, ALREADY_USED } from "../machine/machine";
import { Caller } from "./caller";
import { status } from "./inspect";
import { moveOut } from "./moveout";
import { destroy, importBackup, move } from "./operations";
import { exportFrom, recover, replaceWithBackup } from "./recovery";
import { routeTo } from "./route";
import { trace } from "./trace";

const REGIONS = ["wnam", "enam", "sam", "weur", "eeur", "apac", "oc", "afr", "me"];
const MAX_LOGGED_HINTS = 100;
const ALREADY_MOVED =
  "the group already has a state, which is not known to come from the plain object's present data; " +
  "if that state is right, skip this import, and check status(); " +
  "to discard it and import the plain object, call destroy() first";

const NODE = integer(0, NODES.length - 1);
/** Null, which headers.get() returns for a missing header, counts as no key. */
export const KEY: Rule = [
  "a string of 1 to 256 characters",
  (v) => v === null || (typeof v === "string" && v.length > 0 && v.length <= 256),
];
const LOCATION: Rule = [
  `a location hint (${REGIONS.join(", ")})`,
  (v) => typeof v === "string" && REGIONS.includes(v.replace(/-[a-z]{1,8}$/, "")),
];
export const OPTIONS: Record<keyof api.GroupOptions, Rule> = {
  locations: [
    "three location hints",
    (v) => Array.isArray(v) && v.length === NODES.length && v.every(STRING[1]),
  ],
  timeoutMs: integer(1, REMEMBER_MS / 2),
};

/** The unknown hints that this isolate has logged. */
const loggedHints = new Set<string>();

/** An unknown hint is no error, because Cloudflare may have added a region. */
function logUnknownHints(hints: readonly string[]): void {
  const [expected, isKnown] = LOCATION;
  for (const hint of hints) {
    // An empty string stands for no hint.
    if (!hint || isKnown(hint)) continue;
    if (loggedHints.has(hint) || loggedHints.size === MAX_LOGGED_HINTS) continue;
    loggedHints.add(hint);
    console.warn(
      `synod: ${JSON.stringify(hint)} is not ${expected}, so the replicas may share a region; ` +
        "correct `locations`, and call move for the groups that exist already",
    );
  }
}

/** Checks the arguments of `group`. Returns a function that makes a Caller, with fallback hints. */
export function connect(namespace: object, name: string, options: api.GroupOptions) {
  check("namespace", namespace, [
    "a Durable Object namespace binding",
    (v) => typeof Object(v).idFromName === "function",
  ]);
  check("name", name, [
    "a string of at most 256 characters",
    (v) => typeof v === "string" && v.length <= 256 && !/\p{Cs}/u.test(v),
  ]);
  checkOptions(options, OPTIONS);
  const { locations, timeoutMs = 10_000 } = options;
  logUnknownHints(locations ?? []);
  let id: string | undefined;
  return (hints: readonly string[] = []) => {
    const address = new Address(namespace as Namespace, name, locations ?? hints);
    id ??= address.id;
    return new Caller(address, routeTo(id), timeoutMs);
  };
}

export const group: typeof api.group = (namespace, name, options = {}) => {
  const caller = connect(namespace, name, options);
  const { locations } = options;
  return {
    async propose<Result>(command: unknown, options: { key?: string | null | undefined } = {}) {
      // `commands.map(group.propose)` passes an index here.
      if (typeof options !== "number") checkOptions(options, { key: KEY });
      const key = options.key ?? undefined;
      return (await trackDoubt((doubt) => caller().propose(command, { key }, doubt))) as Result;
    },
    async read<Result>(query: unknown) {
      return (await caller().read(query)) as Result;
    },
    async status() {
      return status(caller().withNewRoute());
    },
    async trace(options = {}) {
      checkOptions(options, { publicUrl: PUBLIC_URL });
      return (options.publicUrl ?? "") + (await trace(caller().withNewRoute()));
    },
    async export(options = {}) {
      checkOptions(options, { from: NODE });
      if (options.from === undefined) return caller().export();
      return exportFrom(caller().withNewRoute(), options.from);
    },
    async import(text, options = {}) {
      check("backup", text, STRING);
      checkOptions(options, { replace: BOOLEAN });
      const backup = readBackup(text);
      const hints = backup.locations?.some(Boolean) ? backup.locations : [];
      logUnknownHints(locations ?? hints);
      if (options.replace)
        await replaceWithBackup(caller(hints).withNewRoute(), text, Boolean(backup.effects));
      else await importBackup(caller(hints), backup);
    },
    async importPlainObject() {
      const backup = await caller().exportPlainObject();
      if (backup === undefined) return;
      await importBackup(caller(), readBackup(backup.text)).catch((error: Error) => {
        // A script may run twice, and concurrent requests may each import before their call.
        if (error.message === ALREADY_IMPORTED) return;
        if (error.message === ALREADY_USED && backup.isOptional) return;
        // The usual advice names an option that this operation lacks.
        throw error.message === ALREADY_USED ? new GroupError("refused", ALREADY_MOVED) : error;
      });
    },
    async erasePlainObject(options = {}) {
      checkOptions(options, { force: BOOLEAN });
      await caller().erasePlainObject(options.force ?? false);
    },
    async moveOut() {
      await moveOut(caller().withNewRoute());
      caller().route.places.paths = UNMOVED;
    },
    async destroy() {
      await destroy(caller().withNewRoute());
      caller().route.places.paths = UNMOVED;
    },
    async recover(node, options = {}) {
      check("node", node, NODE);
      const isOther = (other: unknown) => NODE[1](other) && other !== node;
      checkOptions(options, {
        lost: ["a list of the other replicas", (v) => Array.isArray(v) && v.every(isOther)],
        acceptNewFormat: BOOLEAN,
      });
      await recover(caller().withNewRoute(), node, options);
    },
    async move(node, location) {
      check("node", node, NODE);
      check("location", location, LOCATION);
      await move(caller().withNewRoute(), node, location);
    },
  };
};
