// The types that describe one moment of a cluster. wasm/synod/internal/scene computes them for
// Play, and model/run-cluster.ts for a recorded run. Times are in milliseconds, nodes are indexes
// into `nodes`, and fractions are in thousandths.

export const WHOLE = 1000;

/** The input of the cluster view. */
export interface Cluster {
  nodes: FrameNode[];
  messages: FrameMessage[];
  /** The values that are chosen, in a protocol without a log. */
  chosen?: string[];
  /** The largest number of state lines that any node has during the run. */
  rows?: number;
  /** The length of the longest label in any log, or 0 if the run has no logs. */
  longestCell?: number;
}

export interface Frame extends Cluster {
  at: number;
  /** How many events have happened. */
  events: number;
  /** True if no running server can reach a majority. */
  stalled?: boolean;
  /** The node that leads with the highest ballot. */
  leader?: number;
  sentence: string;
  /** More detail after `sentence`. It may change too often to be read out by a screen reader. */
  detail: string;
  /** The names of the checks that have failed. */
  broken: string[];
  /** A change of members that `node` was asked to make, and that is not chosen yet. */
  pending?: { label: string; members: number[]; node: number; since: number };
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
  /** Whether the node is drawn in the upper row, like a proposer above its acceptors. */
  upper?: boolean;
  /** The lines that show the node's state. `fresh` marks a line that has just changed. */
  rows?: { text: string; fresh: boolean }[];
  /** Whether the node is part of a quorum that has chosen a value. */
  inQuorum?: boolean;
  /** Whether the node is a spare server that has not been started. */
  hidden?: boolean;
  member?: boolean;
  /** Whether the node is a client with an unanswered request. */
  waiting?: boolean;
  /** The node that started the ballot in which this node takes part. */
  owner?: number | undefined;
  /** The fraction of the node's election timeout that is left. */
  timer?: number;
  /** The node's progress toward a quorum. */
  votes?: { have: number; need: number };
  /** The nodes that this node's messages cannot reach. */
  cut: number[];
  /** The newest slots of the node's log. */
  log: FrameCell[];
  /** The highest ballot that the node has promised. */
  promised?: string;
  /** The lease that the node holds or has granted. The times are on the node's own clock. */
  lease?: { holder?: number; left: number; length: number };
  /** The node's clock and its speed, in a run that has leases or a wrong clock. */
  clock?: { now: number; rate: number };
  /** Set if a write is not durable yet, or if the disk has been replaced with an empty one. */
  disk?: "unsynced" | "wiped";
}

/** One slot of a node's log. */
export interface FrameCell {
  slot: number;
  label: string;
  /** Set unless the entry is a command. */
  kind?: "noop" | "members";
  /** The ballot that chose the entry or, until then, the ballot in which the node accepted it. */
  ballot?: string;
  /** The node that started that ballot. */
  owner?: number | undefined;
  chosen?: boolean;
}

/** The fields shared by a message in flight and its arrow in the history. */
interface Route {
  from: number;
  to: number;
  /** The node that started the ballot that the message carries. */
  owner?: number | undefined;
  answer?: boolean;
  lost?: boolean;
  /** The fraction of its link that the message has traveled. */
  position: number;
}

export interface FrameMessage extends Route {
  id: number;
  label: string;
  heartbeat?: boolean;
  held?: boolean;
  /** Whether the message is lost or heading for a cut link. The user can no longer act on it. */
  doomed?: boolean;
}

/** The space-time diagram between two times. */
export interface History {
  from: number;
  to: number;
  rows: number[];
  arrows: (Route & { sent: number; ends: number })[];
  /**
   * The events that are drawn as symbols. They include all crashes and restarts before `from`,
   * because those determine whether a node is up.
   */
  marks: {
    kind: "crash" | "restart" | "lead" | "chosen";
    node: number;
    at: number;
    label?: string;
  }[];
}
