// What the core says about a text and a run, as JSON; and the messages between page and worker.

/** A mistake in a scenario's text; line and column from 1. */
export interface Fault {
  line: number;
  col: number;
  text: string;
}

export interface Case {
  name: string;
  title: string;
  runs: number;
  controls: string[];
}

export interface Parsed {
  ok: boolean;
  errors: Fault[];
  canonical: string;
  title: string;
  about: string[];
  words: string;
  protocol: string;
  cases: Case[];
  runs: number;
  /** Lines that are valid but may not say what their author meant. */
  warnings?: Fault[];
}

/** Names of one thing in the vocabularies of the lectures. */
export type Words = Record<string, string>;

export interface Describe {
  title: string;
  about: string[];
  protocol: string;
  seed: number;
  words: string;
  openAt: number;
  /** `leads` tells whether a node has a role in which it could lead. */
  nodes: { name: string; roles: string[]; leads: boolean }[];
  /** Whether the protocol takes commands from clients. */
  servesClients?: boolean;
  vocabularies: string[];
  /** The kinds of messages, as records number them; events from outside bring none. */
  kinds?: { name: string; words?: Words }[];
  rows: { name: string; words?: Words; none?: Words; nodes: number[] }[];
  /** By vocabulary: the rows that its lecture shows, in its order. No entry: all rows. */
  tables: Record<string, string[]>;
  /** Of events from outside: one command in so many is there, and lines that could not be read. */
  part?: number;
  skipped?: number;
  /** Of a flight recorder's inputs: how the decisions in this tab compare with the node's. */
  replayed?: { decisions: number; different: number; first: number; thinned: boolean };
  /** Present if another version made the recording: see paxos.Foreign. */
  foreign?: { program: string; different: number; abandoned: number };
}

/** What a turn of a feed brought: its events are streamed before. */
export interface Turn {
  /** What is said of the feed, if that has changed. */
  describe: Describe | undefined;
}

export interface Check {
  name: string;
  status: string;
  event: number;
  other?: number;
  detail: string;
}
export interface Expectation {
  line: number;
  text: string;
  met: boolean;
  detail: string;
}

/** The progress of one search of a run, and its result once it is over. */
export interface Exploration {
  line: number;
  text: string;
  /** Each bound by its name, and what it allows. */
  bounds: [string, string][];
  claims: { line: number; text: string }[];
  states: number;
  generated: number;
  depth: number;
  /** States that were found but not explored yet. */
  frontier: number;
  ends: number;
  stuck: number;
  /** What is checked after all states are found, and on how many of them; else absent. */
  judging?: string;
  asked?: number;
  toAsk?: number;
  over: boolean;
  complete: boolean;
  /** Whether a person stopped it. */
  stopped: boolean;
  settled: boolean;
  /** The limit that cut the search; empty: none did. */
  bounded: string;
  violation: string;
  /** How many actions lead to the first violation. */
  shortest: number;
  outcome: string;
  /** Which checks have a verdict; empty: the search did not see all states. */
  judged: string;
  /** The shortest way to the first violation, as a scenario; empty: there is none. */
  counterexample: string;
  /** The checks that the search found violated. */
  violations: Violation[];
  /** The requested states that the search found, the nearest first. */
  reached: Reached[];
}

/** A requested state in words, and the shortest run to it as a scenario. */
export interface Reached {
  text: string;
  way: string;
}

/** A violated check, and the shortest run to its violation as a scenario. */
export interface Violation {
  check: string;
  counterexample: string;
}

/** A word that may stand where somebody types, and what it says. */
export interface Offer {
  word: string;
  means: string;
  /** Whether it is one of many that would do: a time, a value. */
  example?: boolean;
}

export interface Offers {
  /** The example of the reference that says most of the line; -1: none does. */
  at: number;
  /** Whether the line may end before that word. */
  ends: boolean;
  offers: Offer[];
}

/** A chapter of the reference: lines of the language with what they say, and lists of words. */
export interface Chapter {
  title: string;
  examples: [string, string][];
  lists: string[][];
}

/** How far the searches of the run that is open are. */
export interface Searching {
  explorations: Exploration[];
  /** States a second of the running search. */
  rate: number;
}

export interface Verdict {
  passed: boolean;
  events: number;
  virtual_us: number;
  trace_hash: string;
  state_hash: string;
  checks: Check[];
  expectations: Expectation[];
  explorations: Exploration[];
  /** Steps that ran but may not be what their author meant. */
  warnings?: Fault[];
}

/** Which run of a text: numbers from 0; control -1 is the scenario itself. */
export interface Which {
  text: string;
  case: number;
  run: number;
  control: number;
  /** For the text of a question: the most states that its search may visit. */
  states?: number;
}

/** How the diagram is laid out; flags as core/diagram defines them. */
export interface Shape {
  width: number;
  flags: number;
}

/** The arrays of a layout, each a copy of the core's memory. */
export interface Arrays {
  x: ArrayBuffer;
  head: ArrayBuffer;
  arrows: ArrayBuffer;
  marks: ArrayBuffer;
  gaps: ArrayBuffer;
  folds: ArrayBuffer;
  ticks: ArrayBuffer;
  labels: ArrayBuffer;
  labelEnds: ArrayBuffer;
  left: ArrayBuffer;
  foldBeats: ArrayBuffer;
}

/** A request of the page; every one is answered by one Answer of the same id. */
export interface Ask {
  id: number;
  op: string;
  args: unknown[];
}
export interface Answer {
  id: number;
  value?: unknown;
  error?: string;
}

/** What streams from the open run; `run` counts the runs that were opened. */
export type Stream =
  | { stream: "opened"; run: number; describe: Describe; initial: number; dropped?: number }
  | {
      stream: "chunk";
      run: number;
      from: number;
      records: ArrayBuffer;
      changes: ArrayBuffer;
      names: string[];
    }
  | { stream: "layout"; run: number; shape: Shape; arrays: Arrays; figures: number[] }
  | { stream: "searching"; run: number; describe: Describe | undefined; searching: Searching }
  | { stream: "ended"; run: number; describe: Describe; verdict: Verdict }
  | { stream: "failed"; run: number; errors: Fault[] }
  | { stream: "broken"; run: number; said: string };
