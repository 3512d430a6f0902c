// One moment of a cluster. For Play, wasm/synod/internal/scene describes it; for a recorded run,
// model/run-cluster.ts does. Times are in milliseconds, nodes are indexes into `nodes`, and
// fractions are in thousandths.

export const WHOLE = 1000;

/** What the cluster view draws. */
export interface Cluster {
  nodes: FrameNode[];
  messages: FrameMessage[];
  /** The values that are chosen, in a protocol without a log. */
  chosen?: string[];
  /** The most lines of state that a node has in the whole run. */
  rows?: number;
  /** The length of the longest label in any log, or 0 if the run has no logs. */
  longestCell?: number;
}

export interface Frame extends Cluster {
  at: number;
  /** How many events have happened. */
  events: number;
  /** Whether no running server can reach a majority. */
  stalled?: boolean;
  /** The node that leads with the highest ballot. */
  leader?: number;
  sentence: string;
  /** A second sentence, which may change too often to be read aloud. */
  detail: string;
  /** The names of the checks that have failed. */
  broken: string[];
  history: History;
}

export interface FrameNode {
  name: string;
  role:
    | "leader"
    | "candidate"
    | "follower"
    | "learner"
    | "server"
    | "stopped"
    | "paused"
    | "client";
  status: string;
  /** Whether it stands above the other nodes, as a proposer does above its acceptors. */
  upper?: boolean;
  /** Lines of its state; a fresh one has just changed. */
  rows?: { text: string; fresh: boolean }[];
  /** Whether it is part of a quorum that has chosen a value. */
  inQuorum?: boolean;
  /** Whether it is a spare server that has not been started. */
  hidden?: boolean;
  member?: boolean;
  /** Whether it is a client with an unanswered request. */
  waiting?: boolean;
  /** The node whose ballot it takes part in. */
  owner?: number | undefined;
  /** How much of its election timeout is left. */
  timer?: number;
  /** The quorum that it is collecting. */
  votes?: { have: number; need: number };
  /** The nodes that its messages cannot reach. */
  cut: number[];
  /** Its newest slots. */
  log: { slot: number; label: string; owner?: number | undefined; chosen?: boolean }[];
}

/** What a message in flight and its arrow in the history have in common. */
interface Route {
  from: number;
  to: number;
  /** The node whose ballot it carries. */
  owner?: number | undefined;
  answer?: boolean;
  lost?: boolean;
  /** How far along its link it has come. */
  position: number;
}

export interface FrameMessage extends Route {
  id: number;
  label: string;
  heartbeat?: boolean;
  held?: boolean;
  /** Whether it is lost, or on its way to a cut. Nothing can be done to it any more. */
  doomed?: boolean;
}

/** The space-time diagram between two times. */
export interface History {
  from: number;
  to: number;
  rows: number[];
  arrows: (Route & { sent: number; ends: number })[];
  /** These include all earlier crashes and restarts. */
  marks: {
    kind: "crash" | "restart" | "lead" | "chosen";
    node: number;
    at: number;
    label?: string;
  }[];
}
