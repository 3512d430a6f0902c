// The content of cluster.json, and the loop that keeps fetching it. Package health in
// native/internal decides everything in `health`; the page only shows it.

import type { Listing } from "../state/served-by";

export interface Condition {
  name: string;
  severity: "critical" | "warning" | "note";
  node?: number;
  /** The ends of the link that the condition is about. */
  from?: number;
  to?: number;
  what: string;
  do?: string;
}

export interface MemberState {
  node: number;
  voter: boolean;
  witness?: boolean;
  replica?: boolean;
  running: boolean;
  /** Whether the member's own conditions are known. */
  known: boolean;
}

export interface Health {
  healthy: boolean;
  leader?: number;
  survives: number;
  members: MemberState[] | null;
  problems: Condition[];
  notes: Condition[];
}

/** A step of `synod play`. native/synod/internal/play/step.go describes the fields. */
export interface StepReport {
  name: string;
  phase: "writing" | "fault" | "recovering" | "reading" | "done" | "failed";
  error?: string;
  node: number;
  through: number;
  file?: string;
  confirmed: number;
  chart: number[];
  fault_at?: number;
  revived_at?: number;
  result?: StepResult;
  /** The number of the step's incident, once the step has ended. */
  incident?: number;
}

export interface StepResult {
  pause: number;
  pause_before: number;
  recovery: number;
  missing: number;
  damage_found?: boolean;
}

export interface Report {
  nodes: Listing[];
  /** The node whose view `health` and `space` are. They are absent if no node has answered. */
  observer?: number;
  health?: Health;
  space?: { used: number; quota?: number };
  /** Only `synod play` sets this. */
  tour?: {
    temporary: boolean;
    unavailable?: string;
    lost?: "stopped" | "destroyed";
    steps: StepReport[];
    /** The number of the incident since the last step. */
    incident?: number;
  };
}

const POLL_MS = 1000;
const POLL_DURING_STEP_MS = 200;
/** A frozen server keeps its connections open, so only a timeout reveals it. */
const SILENCE_MS = 4000;
/** A report may take longer than that while the page's own downloads fill a slow link. */
const TIMEOUT_MS = 10_000;

export class Reports {
  latest: Report | undefined;
  receivedAt = new Date();
  /** Whether the server has stopped answering, so that `latest` describes the past. */
  stale = false;
  /**
   * The nodes of `synod play` whose traces the page cannot reach. A killed process closes its
   * connection at once, whereas `latest` may still call it healthy.
   */
  readonly disconnected = new Set<string>();
  private timer: ReturnType<typeof setTimeout> | undefined;
  private silence: ReturnType<typeof setTimeout> | undefined;
  private requests = 0;

  constructor(private changed: () => void) {}

  /** The step that is running. */
  get running(): StepReport | undefined {
    return this.stale ? undefined : this.latest?.tour?.steps.find((s) => !s.result && !s.error);
  }

  /** Notes that the server has sent something. If nothing follows, the report becomes stale. */
  heard(): void {
    clearTimeout(this.silence);
    this.silence = setTimeout(() => {
      this.stale = true;
      this.changed();
    }, SILENCE_MS);
  }

  /** Fetches a report now, and keeps doing so. */
  async refresh(): Promise<void> {
    clearTimeout(this.timer);
    const request = ++this.requests;
    const report = await fetchReport().catch(() => undefined);
    if (request !== this.requests) return;
    this.stale = !report;
    if (report) [this.latest, this.receivedAt] = [report, new Date()];
    if (report) this.heard();
    const delay = this.running ? POLL_DURING_STEP_MS : POLL_MS;
    this.timer = setTimeout(() => void this.refresh(), delay);
    this.changed();
  }

  /** Asks `synod play` for an action, and then for a report of its effect. */
  async post(path: string): Promise<Response> {
    try {
      return await post(path);
    } finally {
      await this.refresh();
    }
  }
}

/** Sends a request to `synod play`. Throws the server's reason if that fails. */
export async function post(path: string): Promise<Response> {
  // Under the page's own referrer policy, some browsers would hide the origin from the server.
  const answer = await fetch(path, { method: "POST", referrerPolicy: "same-origin" }).catch(
    () => {
      throw new Error("synod play does not answer, so it may have stopped");
    },
  );
  if (!answer.ok) throw new Error((await answer.text()).trim());
  return answer;
}

/** Returns the nodes' verdict, unless it is known to be out of date. */
export function currentHealth(
  reports: Pick<Reports, "latest" | "stale" | "disconnected">,
): Health | undefined {
  const { health, nodes = [] } = (!reports.stale && reports.latest) || {};
  // `synod play` knows that a process has stopped a second or two before the other nodes do.
  const isHalted = ({ node }: MemberState) =>
    reports.disconnected.has(String(node)) ||
    nodes.some((n) => n.name === String(node) && n.control && (!n.pid || n.frozen));
  return health?.healthy && health.members?.some(isHalted) ? undefined : health;
}

/** Why the cluster of `synod play` has no majority. */
export type Loss = "stopped" | "destroyed" | "silent";

export function lossOfMajority({ tour, health }: Report): Loss | undefined {
  if (tour?.lost) return tour.lost;
  // `synod play` counts processes, but one that is suspended from a terminal still exists.
  if (!health) return "silent";
  const voters = health.members?.filter((m) => m.voter) ?? [];
  const silent = voters.filter((m) => !m.running);
  return silent.length && 2 * silent.length >= voters.length ? "silent" : undefined;
}

async function fetchReport(): Promise<Report | undefined> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const answer = await fetch("cluster.json", { cache: "no-store", signal });
  const report = (await answer.json()) as Report;
  return report.nodes.length ? report : undefined;
}
