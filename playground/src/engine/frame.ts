// The types that describe one moment of a cluster, which wasm/synod/internal/scene computes. Times
// are in milliseconds, nodes are indexes into `nodes`, and fractions are in thousandths.

export const WHOLE = 1000;

/** As an `owner`, this selects the color of the value "red", which no node has. */
export const RED_OWNER = -1;

/** The input of the cluster view. */
export interface Cluster {
  nodes: FrameNode[];
  messages: FrameMessage[];
  /** The chosen values, or those of the first slot of a log that has more than one. */
  quorums?: Quorum[];
  /** The newest sets of members, oldest first, each with the first slot that it governs. */
  eras?: { from?: number; members: number[] }[] | undefined;
  /** Whether each `owner` stands for the color of a value. See Layout.coloursValues. */
  coloursValues?: boolean;
  /** Whether writes stay unsynced until the visitor syncs them. */
  syncsByHand?: boolean;
  /** Whether the protocol uses leases. */
  leases?: boolean;
  /** The largest number of state lines that any node has during the run. */
  rows?: number;
  /** The length of the longest label in any log, or 0 if the run has no logs. */
  longestCell?: number;
}

/** A chosen value, with the ballot and the nodes that chose it. */
export interface Quorum {
  /** It is 0 in a protocol without a log. */
  slot: number;
  value: string;
  ballot?: string;
  owner?: number | undefined;
  voters: number[];
}

/** A recorded or real cluster after some events. A message's id is the event that sent it. */
export interface Snapshot extends Omit<Cluster, "messages">, Pick<Frame, "events" | "leader"> {
  messages: Omit<FrameMessage, "position">[];
  activity?: Activity;
}

/** The last event of a real cluster that is worth describing. */
export interface Activity {
  event: number;
  kind:
    | "crash"
    | "restart"
    | "lead"
    | "step-down"
    | "chosen"
    | "prepare"
    | "accept"
    | "fetch"
    | "read";
  node: number;
  entry: string;
  slot: number;
}

/** One moment of Play. */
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
  guarantees: Record<Guarantee, "holds" | "broken" | "unknown">;
  /** The first failure of a guarantee. */
  conflict?: Finding;
  /** The first fault of each kind that the cluster has overcome. */
  survived: Partial<Record<Fault, Finding>>;
  /** A change of members that `node` was asked to make, and that is not chosen yet. */
  pending?: { label: string; members: number[]; node: number };
  history: History;
}

export type Guarantee = "agreement" | "durability" | "freshness";
export type Fault = "crash" | "silence" | "stall" | "drop" | "damage" | "join";

/** A result of a run in Play, with the events that show it. */
export interface Finding {
  at: number;
  title: string;
  /** The slot in which the logs show it, or 0. */
  slot: number;
  /** The name of the server that gave a stale answer, if that is the result. */
  staleServer?: string;
  /** Whether the result is a write whose every copy was damaged, which no safeguard prevents. */
  destroyed?: boolean;
  facts: { at: number; headline: string; text: string }[];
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
  /** In a recorded run, the status that Play would show for a server of a replicated log. */
  summary?: string;
  /** Whether the node is drawn in the upper row, like a proposer above its acceptors. */
  upper?: boolean;
  /** The lines that show the node's state. `fresh` marks a line that has just changed. */
  rows?: { text: string; fresh: boolean }[];
  /** The value that an acceptor has accepted, and the node that started its ballot. */
  accepted?: { value: string; owner?: number | undefined } | undefined;
  /** Whether the node is a spare server that has not been started. */
  hidden?: boolean;
  member?: boolean;
  /** Whether the node is a server that has not joined yet, or has been removed. */
  outsider?: boolean;
  /** The label of the write that a client's last reply has confirmed, if it was for a write. */
  wrote?: string;
  /** Whether the node is a client with an unanswered request. */
  waiting?: boolean;
  /** Whether such a request is a write. Only Play's frames have this. */
  writing?: boolean;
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
  /** Whether the log cannot be observed, so that it must not be drawn as empty. */
  logUnknown?: boolean;
  /** The slots around that of the frame's conflict, however old they are. */
  evidence?: FrameCell[];
  /** The highest ballot that the node has promised. */
  promised?: string;
  /** The lease that the node holds or has granted. The times are on the node's own clock. */
  lease?: { holder?: number; colour?: number | undefined; left: number; length: number };
  /** The node's clock and its speed, in a run that has leases or a wrong clock. */
  clock?: { now: number; rate: number };
  /** Set if a write is not durable yet, or if the disk has been replaced with an empty one. */
  disk?: "unsynced" | "wiped";
  /** The durable ballots and vote of a single-value protocol, in a run in which they matter. */
  stored?: { used?: string; promised?: string; accepted?: string; value?: string };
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
  /** Whether the node's disk is damaged, and has lost the entry. */
  lost?: boolean;
  /** Whether both this value and another are taken to be chosen in this slot. */
  disputed?: boolean;
  /** The earlier slot that has the same request. The entry is then a retry, and has no effect. */
  repeats?: number;
  /** The number of events after which the node had the entry. Play has none of the fields below. */
  position?: number;
  executed?: boolean;
  /** Whether the slot has had votes in more than one ballot, at any nodes. */
  contested?: boolean;
  /** The node's last vote in this slot for another value. */
  replaced?: FrameCell;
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
  /** The kind of the entry that the message carries. */
  kind?: FrameCell["kind"];
  heartbeat?: boolean;
  /** Whether the message only repeats a vote. Like a heartbeat, it is drawn as a moving dot. */
  repeat?: boolean;
  held?: boolean;
  /** Whether the message is lost or heading for a cut link. The user can no longer act on it. */
  doomed?: boolean;
  /** Whether the message is drawn as a faint dot, without its label. */
  faint?: boolean;
  /** Whether the message belongs to an older ballot, so that it gives way to the other labels. */
  older?: boolean;
}

/** Whether a message is drawn as a moving dot, on which the user cannot act. */
export function isPulse(m: FrameMessage): boolean {
  return Boolean(m.heartbeat || m.repeat);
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
    owner?: number;
  }[];
}
