// Reads the replay of a real election, which `synod play` has stored in a trace. Package electionreplay,
// in native/internal/electionreplay, defines the format and decides everything in it.

import type { Trace } from "./trace";
import { accountOf } from "./trace-account";

export interface Election {
  title: string;
  /** What the client of a step has measured, as a sentence, or "". */
  measurement: string;
  stages: Stage[];
}

export interface Stage {
  name: string;
  sentence: string;
  detail: string;
  /** Whether the recordings lack this stage. */
  skipped: boolean;
  /** The time since the first stage, as in "54 ms", or "". */
  elapsed: string;
  /** The cluster at the end of the stage. */
  nodes: StageNode[];
  messages: StageMessage[];
}

export interface StageNode {
  name: string;
  role: string;
  status: string;
  /** The name of the node whose ballot this one has promised, or "". */
  owner: string;
  /** The slot that the node has accepted, or 0. */
  slot: number;
  entry: string;
  chosen: boolean;
}

/** A recorded message. It refers to nodes by their names. */
export interface StageMessage {
  from: string;
  to: string;
  owner: string;
  label: string;
  answer: boolean;
  /** It is "lost", "late" or "". */
  fate: string;
}

const VERSION = 1;
/** These limits are well above what `synod play` writes, and keep a forged link from hanging. */
const MAX_STAGES = 12;
const MAX_NODES = 16;
const MAX_MESSAGES = 120;
const MAX_TEXT = 1000;

const elections = new WeakMap<Trace, Election | undefined>();

/** Returns the election that a trace stores, if it has one that this release can play. */
export function electionOf(trace: Trace): Election | undefined {
  const last = accountOf(trace).at(-1);
  if (!last) return undefined;
  if (!elections.has(trace)) elections.set(trace, parseElection(trace.vValue(last.event)));
  return elections.get(trace);
}

function parseElection(json: string): Election | undefined {
  try {
    return readElection(JSON.parse(json));
  } catch {
    // The trace still opens, with its captions as an ordinary account.
    return undefined;
  }
}

/** Checks a replay, which may come from anybody's link. Throws an Error if it is invalid. */
export function readElection(value: unknown): Election {
  const stored = fields(value);
  const stages = list(stored.stages, MAX_STAGES).map(readStage);
  check(stored.election === VERSION && stages.length > 0);
  return { title: text(stored.title), measurement: text(stored.measurement), stages };
}

function readStage(stored: Fields): Stage {
  const nodes = list(stored.nodes, MAX_NODES).map((node) => ({
    name: text(node.name),
    role: text(node.role),
    status: text(node.status),
    owner: text(node.owner),
    slot: Number.isSafeInteger(node.slot) ? (node.slot as number) : 0,
    entry: text(node.entry),
    chosen: node.chosen === true,
  }));
  const messages = list(stored.messages, MAX_MESSAGES).map((message) => ({
    from: text(message.from),
    to: text(message.to),
    owner: text(message.owner),
    label: text(message.label),
    answer: message.answer === true,
    fate: text(message.fate),
  }));

  const names = new Set(nodes.map(({ name }) => name));
  check(names.size > 0 && names.size === nodes.length);
  check(messages.every(({ from, to }) => names.has(from) && names.has(to)));
  return {
    name: text(stored.name),
    sentence: text(stored.sentence),
    detail: text(stored.detail),
    skipped: stored.skipped === true,
    elapsed: text(stored.elapsed),
    nodes,
    messages,
  };
}

type Fields = Record<string, unknown>;

function fields(value: unknown): Fields {
  check(typeof value === "object" && value !== null);
  return value as Fields;
}

function list(stored: unknown, longest: number): Fields[] {
  const value = stored ?? [];
  check(Array.isArray(value) && value.length <= longest);
  return value.map(fields);
}

function text(stored: unknown): string {
  const value = stored ?? "";
  check(typeof value === "string" && value.length <= MAX_TEXT);
  return value;
}

function check(isValid: boolean): asserts isValid {
  if (!isValid) throw new Error("the election is damaged, or from another version");
}
