// The interface of the package. The compiler holds the sources to it.

/**
 * The text of a scenario, a link to one, an id of the library such as "K-15", or a page of a
 * lesson such as "paxos.ballots". `svg` and `link` also take a trace, or its link.
 */
export type Source = string;

/** Runs every case and control, as `synod run --json` does. It keeps the thread until the end. */
export function run(source: Source, options?: RunOptions): Promise<Verdict>;

/** Runs and searches as `synod explore --json` does, in slices between which others have turns. */
export function explore(source: Source, options?: ExploreOptions): Promise<Verdict>;

/** Draws one run as a space-time diagram, as `synod run --svg` does. It does no search. */
export function svg(source: Source, options?: SvgOptions): Promise<string>;

/** Returns the link of a scenario, `#s=1.…`, as `synod link` does. */
export function link(source: Source, options?: LinkOptions): Promise<string>;

/** Returns what a link or an id holds, also if mail or chat has wrapped the link. */
export function open(link: string): Promise<Opened>;

/**
 * Says where synod.wasm is, if not beside synod.js: a URL, its bytes, or a WebAssembly.Module.
 * It is loaded by the next call that needs it.
 */
export function init(program: string | object): void;

/** Input that the core refuses. An argument of the wrong type or range is a TypeError instead. */
export class SynodError extends Error {
  constructor(errors: Fault[]);
  readonly errors: Fault[];
}

/** What is wrong, and where. Line and column count from 1, and are 0 if there is no place. */
export interface Fault {
  line: number;
  col: number;
  text: string;
}

export interface Bounds {
  /** The name of the only case to run. */
  case?: string;
  /** A search ends, incomplete, after so many states. Default: 8,000,000. */
  states?: number;
  /**
   * A search ends, incomplete, when its tables have this size: at most 1 GiB, and by default
   * 700 MiB, or 16 MiB in a Worker. If this is given, or in a Worker, it also bounds the memory of
   * the call, to three times the size and 44 MiB, or to 92 MiB if that is more.
   */
  bytes?: number;
}

export interface RunOptions extends Bounds {
  /** The address of a playground, put before the link. */
  publicUrl?: string;
}

export interface ExploreOptions extends Bounds {
  /** Called between slices, with what is known of the search that is under way. */
  onProgress?: (search: Exploration) => void;
  /** Ends the work: the promise is rejected with the signal's reason. */
  signal?: AbortSignal;
  /** Searches each node with its whole state, and not the graph of Paxos.tla. */
  actors?: boolean;
  /** Counts states as one that differ only in the names of acceptors and values. */
  symmetry?: boolean;
}

/** One run of a scenario. Numbers count from 0. Default: what the link says, or the first. */
export interface Selection {
  /** A case, by name or number. */
  case?: string | number;
  /** A run of the case's family. */
  run?: number;
  /** A control of the case, in place of the case itself. */
  control?: number;
  /** The address of a playground, put before the link. */
  publicUrl?: string;
}

export interface LinkOptions extends Selection {
  /** The event at which the playground opens; -1 is before the first. */
  at?: number;
}

export interface SvgOptions extends Selection {
  /** Default: "auto", as the reader's system prefers. */
  theme?: "auto" | "light" | "dark";
  /** "messages" leaves out timers and writes, "story" heartbeats too. Default: "all". */
  detail?: "all" | "messages" | "story";
  /** Whose words label the messages. Default: the scenario's. */
  words?: "lamport" | "karp" | "lin" | "marshall" | "eth" | "meling";
  /** Time runs down. */
  vertical?: boolean;
  /** Pixels between two nodes, 24 to 1,024. Default: 64. */
  spacing?: number;
  /** Whether title, sentence and link are in the picture. Default: true. */
  heading?: boolean;
  /** The first event to draw. A picture holds at most 2,000, and says what it leaves out. */
  from?: number;
  /** The first event not to draw. */
  to?: number;
}

/** The text of a link, and how the link looks at it. */
export interface Opened {
  text: string;
  /** The text is a trace, with a JSON object on each line, and not a scenario. */
  trace?: boolean;
  at?: number;
  case?: number;
  run?: number;
  control?: number;
  /** What the playground shows beside the run. */
  view?: string;
  /** The first digits of the `trace_hash` of the run where the link was made. */
  h?: string;
}

/** What came of one run. */
export interface RunVerdict {
  title: string;
  protocol: string;
  /** Rounded above 2^53. */
  seed: number;
  events: number;
  virtual_us: number;
  trace_hash: string;
  state_hash: string;
  quiet: boolean;
  checks: Check[];
  expectations: Expectation[];
  explorations: Exploration[];
}

/** What came of a scenario: its first run, and each case. */
export interface Verdict extends RunVerdict {
  controls: ControlVerdict[];
  cases: CaseVerdict[];
  /** All expectations are met, and no check fails unexpectedly. */
  passed: boolean;
  /** Empty after `explore`. */
  link: string;
  warnings?: Fault[];
}

export interface CaseVerdict {
  name: string;
  title: string;
  runs: number;
  passed: boolean;
  expectations: Expectation[];
  violations: Check[];
  explorations: Exploration[];
  controls: ControlVerdict[];
  measures: Measure[];
}

/** What came of the same steps on another protocol. */
export interface ControlVerdict extends RunVerdict {
  skipped: { line: number; text: string; reason: string; part: boolean }[];
  passed: boolean;
}

export interface Check {
  name: string;
  status: "holds" | "breaks" | "not-applicable";
  /** The event that breaks it, and the one that this contradicts. */
  event: number;
  other: number;
  detail: string;
}

export interface Expectation {
  line: number;
  text: string;
  met: boolean;
  detail: string;
}

export interface Measure {
  text: string;
  runs: number;
  min: number;
  median: number;
  p99: number;
  max: number;
}

/** The search of one `explore` line. `synod help explore` says more of the fields. */
export interface Exploration {
  line: number;
  text: string;
  bounds: [name: string, allows: string][];
  claims: { line: number; text: string }[];
  states: number;
  generated: number;
  depth: number;
  /** States that were found and not visited yet. */
  frontier: number;
  ends: number;
  stuck: number;
  shortest: number;
  /** What is being judged after all states were found, and of how many of them it is known. */
  judging?: string;
  asked?: number;
  toAsk?: number;
  over: boolean;
  /** Everything within the bounds of the line was looked at. */
  complete: boolean;
  stopped: boolean;
  settled: boolean;
  /** The limit that ended the search, or "". */
  bounded: string;
  symmetry: string;
  /** The first check that was found violated, or "". */
  violation: string;
  outcome: string;
  detail: string;
  judged: string;
  /** The shortest scenario that shows `violation`. */
  counterexample: string;
  violations: { check: string; shortest: number; states: number; counterexample: string }[];
  reached: { text: string; shortest: number; states: number; way: string }[];
}

/**
 * One node of a replicated log, without I/O: hand in what happened, call `drain`, and do what it
 * says. Each `now` is in milliseconds, of one clock that does not run backwards. Bytes are copied
 * both ways. A replica needs no closing.
 */
export interface Replica {
  readonly status: Status;
  /** Takes a peer's message. Messages may be lost, late, doubled or out of order, not changed. */
  step(message: Uint8Array, now: number): void;
  /** Does what is due. It must be called at `wakeAt`, and may be called at any time. */
  tick(now: number): void;
  /** Offers a command. If it gets a slot, one of `fates` will say how it ended. */
  propose(command: Command): { slot: number; refused?: never } | Refused;
  /** Asks for a linearizable read. `reads` will say when the state may answer it. */
  read(now: number): { round: number; refused?: never } | Refused;
  /** Returns what is to be done since the last drain. */
  drain(): Output;
  /** Tells that all records up to this index survive a power cut. Drain afterwards. */
  persisted(index: number): void;
  /**
   * Answers one of `behind`; the message leaves with the next drain. `entry` returns the `bytes` of
   * the entry chosen in a slot, if they were kept. False means that the peer needs a snapshot.
   */
  supply(peer: Behind, entry: (slot: number) => Uint8Array | undefined): boolean;
  /** Offers the voters that follow those of `era`, which `status` tells. It ends with a fate. */
  reconfigure(era: number, voters: Disks): { slot: number; refused?: never } | Refused;
  /** Returns what makes a snapshot together with the state after all entries that were drained. */
  checkpoint(): Owned & Checkpoint;
  /** Tells that a snapshot is durable. Records below the index that it returns may be deleted. */
  snapshotted(checkpoint: Checkpoint): number;
  /** Tells that a peer's snapshot, which was ahead, is durable here and has become the state. */
  installed(checkpoint: Checkpoint): void;
}

export const Replica: {
  /** Starts a node. The first drain gives again what its records show to be chosen. */
  open(config: Config): Promise<Replica>;
};

/** The ids of disks by their nodes, 0 to 15: an array or an object. */
export type Disks = { readonly [node: number]: string };

export interface Config {
  /** 0 to 15. */
  node: number;
  /** A `crypto.randomUUID()`, drawn when the log was made, stored with it, and lost with it. */
  disk: string;
  /** The first voters. Equal on all nodes for ever, as are `name`, `window` and `entryBytes`. */
  founders: Disks;
  /** All that this disk has of `write`, in order; empty at the first start. */
  records: Iterable<LogRecord> | AsyncIterable<LogRecord>;
  /** Of the snapshot from which the state was restored. */
  checkpoint?: Checkpoint | undefined;
  now: number;
  /** At most 64 bytes. Default: "synod". */
  name?: string;
  /** How many slots may be open: a power of two up to 65,536. Default: 256. */
  window?: number;
  /** The largest command, up to 512 KiB. Default: 64 KiB. */
  entryBytes?: number;
  /** A node stands after one to two such times without a leader. Default: 1,000. */
  electionMs?: number;
  /** Nodes besides the founders at which a new node looks for the cluster. */
  contacts?: readonly number[];
}

export interface Status {
  role: "follower" | "candidate" | "leader";
  /** A hint: another node may lead by now. */
  leader: number | undefined;
  /** Every slot up to this one is chosen and known here. */
  chosen: number;
  /** False: the node only learns, since no configuration names its disk. */
  votes: boolean;
  /** The newest configuration. It governs `window` slots after the one that chose it. */
  era: number;
  voters: Disks;
}

/** A command that is proposed twice may be chosen twice: `client` and `seq` tell. */
export interface Command {
  /** From 1. */
  client: number;
  seq: number;
  data: Uint8Array;
}

/** Nothing was done. After "not leader" ask `status.leader`; after "electing" and "full", later. */
export interface Refused {
  refused: "not leader" | "electing" | "full" | "too large" | "duplicate" | "malformed" | "stale";
}

/** The bytes that a replica gives out can be passed to `fetch` and `WebSocket.send`. */
export interface Owned {
  bytes: Uint8Array<ArrayBuffer>;
}

export interface Output {
  /** May leave at once: what must wait for the disk is not among them. */
  send: { to: number; bytes: Uint8Array<ArrayBuffer> }[];
  /** To be appended to the log in this order; then call `persisted`. */
  write: (Owned & LogRecord)[];
  /** To be executed in this order, before anything below. */
  chosen: (Owned & { command: { data: Uint8Array<ArrayBuffer> } | undefined } & Entry)[];
  fates: Fate[];
  /** Each ends the reads of its round and of those before: answer them, or else ask again. */
  reads: { round: number; confirmed: boolean }[];
  /** Peers that lack entries which have left the replica's memory; see `supply`. */
  behind: Behind[];
  /** When `tick` is due. */
  wakeAt: number;
}

export interface LogRecord {
  /** Counts the records of a disk from 1. */
  index: number;
  bytes: Uint8Array;
}

export interface Entry {
  slot: number;
  /** Undefined in a slot that the protocol used for itself. */
  command: Command | undefined;
  /** The whole entry, for `supply`. The command's data is a part of it. */
  bytes: Uint8Array;
}

/** How a command ended that this node took. `client` and `seq` are 0 for a change of voters. */
export interface Fate {
  slot: number;
  client: number;
  seq: number;
  /** "lost": another entry has the slot. "unknown": a snapshot skipped it. */
  outcome: "decided" | "lost" | "unknown" | "superseded";
}

export interface Behind {
  node: number;
  /** Numbers the disks that this node had. */
  life: number;
  /** The slots that it lacks. */
  first: number;
  last: number;
}

export interface Checkpoint {
  /** The last slot that the state has executed. */
  slot: number;
  bytes: Uint8Array;
}

/**
 * A Durable Object whose state is replicated across three objects. Extend it, bind the class with
 * SQLite storage, and call it through `group`. Commands, queries, results and the saved state are
 * values that JSON can hold. REPLICATED.md is the manual.
 */
export abstract class Replicated<Command = unknown, Query = unknown> {
  constructor(state: object, env: object);
  /**
   * Executes a command. Every replica does, so it must be synchronous, and depend only on the
   * state and its arguments. `time` is in milliseconds since 1970, and never goes back.
   */
  abstract apply(command: Command, time: number): unknown;
  /** Answers a read. It must not change the state. */
  query(query: Query): unknown;
  /** Returns the whole state. */
  abstract save(): unknown;
  /** Replaces the whole state with one that `save` has returned. */
  abstract restore(saved: unknown): void;
  /** Serves `group` and the other replicas. Do not pass requests from outside to it. */
  fetch(request: Request): Promise<Response>;
}

/** Returns a client of the three objects that have this name in a namespace. It costs nothing. */
export function group<Command = unknown, Query = unknown>(
  namespace: object,
  name: string,
  options?: GroupOptions,
): Group<Command, Query>;

export interface GroupOptions {
  /** A location hint for each replica, such as "wnam". It counts when the object is created. */
  locations?: readonly [string, string, string];
  /** How long a call keeps trying, up to 30,000. Default: 10,000. */
  timeoutMs?: number;
}

export interface Group<Command = unknown, Query = unknown> {
  /** Executes a command exactly once, and returns the result of `apply` or throws its error. */
  propose<Result = unknown>(command: Command): Promise<Result>;
  /** Returns the result of `query` on a state that has every command acknowledged before. */
  read<Result = unknown>(query?: Query): Promise<Result>;
}

/** No majority answered in time. A command may still be executed, at most once. */
export class UnavailableError extends Error {}
