// The live cluster that serves this page. The traces of its nodes are merged into one run.

import type { App } from "../app";
import { encodeTrace } from "../engine/link";
import { sensitiveNotice } from "../model/sensitive";
import type { ExternalRun } from "../state/external-run";
import type { Run } from "../state/run";
import type { Listing } from "../state/served-by";
import type { Store } from "../state/store";
import { Incidents, type SharedTrace } from "./incidents";
import { KeyForm } from "./key-form";
import { Member, webSocketURL } from "./member";
import { Reports } from "./report";

/** Above this many events a second, only a sample of the commands is drawn. */
const MAX_EVENT_RATE = 120;
/** How long an event waits for earlier events, which may arrive on other connections. */
const LAG_US = 3_000_000;
/** If no event arrives for this long, the events that are being held back are drawn. */
const QUIET_MS = 1000;
const MERGE_EVERY_MS = 150;
/** How long the first render waits for a node that neither accepts nor refuses the connection. */
const JOIN_MS = 3000;
/**
 * How much of the cluster's history is kept. The history is trimmed to this length whenever it
 * grows twice as long.
 */
const HISTORY_MS = 150_000;
/** While the view is paused, the history is trimmed only when it reaches this length. */
const PAUSED_HISTORY_MS = 1_800_000;
/** A history with fewer events is never trimmed, so that a quiet cluster's logs stay visible. */
const SMALL_HISTORY = 5000;
const MINUTE_MS = 60_000;
const STEP_PREFIX = "play/";

/** The app, with the live cluster that serves the page. */
export interface ClusterApp extends App {
  cluster: Cluster;
}

/** native/synod/internal/play/last_minute.go describes the fields. The link may be empty. */
interface LastMinute {
  trace: string;
  link: string;
  notice: string;
}

export class Cluster {
  readonly run: Run;
  members: Member[] = [];
  /** Undefined if no node serves keys to the page. */
  keys: KeyForm | undefined;
  /** The name of the node whose events the panel lists; empty for all nodes. */
  eventsOf = "";
  showsHeartbeats = false;
  showsKeys = false;
  readonly reports = new Reports(() => this.onReport());
  readonly incidents = new Incidents(() => this.store.changed());
  /** The name of the step that the visitor has chosen in this tab. */
  chosenStep: string | undefined;
  /** The actions that `synod play` has not answered yet. */
  readonly pending = new Set<string>();

  private showsDetails = false;
  /** Whether `catchBack` has added the current entry of the browser's history. */
  private catchesBack = false;
  private lastReport = "";
  private lastLeader: number | undefined;
  /** The lines that have arrived since the last merge. */
  private received: string[] = [];
  private lastReceived = 0;
  private timer: ReturnType<typeof setTimeout> | undefined;
  /** The nodes that have not sent anything yet. Merging waits for them until `heldUntil`. */
  private awaited = new Set<Member>();
  private heldUntil = 0;

  constructor(
    private store: Store,
    readonly feed: ExternalRun,
  ) {
    this.run = feed.run;
  }

  get present(): boolean {
    return this.members.length > 0;
  }

  /** Whether the page can stop and restart the nodes, which is the case under `synod play`. */
  get controlled(): boolean {
    return this.members.some((m) => m.listing.control);
  }

  /** Whether the overview takes the place of the Workbench's panels. */
  get showsOverview(): boolean {
    return this.store.run === this.run && !this.showsDetails && !this.store.state.staged;
  }

  /** Whether the overview shows an incident. Someone who edits keys needs to see the logs instead. */
  get showsIncident(): boolean {
    return this.showsOverview && !this.showsKeys && this.incidents.id !== 0;
  }

  /** Returns from the replay of an election to the timeline, and returns whether one was shown. */
  leaveElection(): boolean {
    if (!this.showsIncident || !this.incidents.watched) return false;
    this.incidents.watched = undefined;
    this.store.changed();
    return true;
  }

  /** Makes the browser's Back button return to the overview, instead of leaving the site. */
  catchBack(): void {
    if (!this.catchesBack) history.pushState(history.state, "");
    this.catchesBack = true;
  }

  private onBack(): void {
    // A return from another screen finds the cluster as it was left.
    if (this.store.run !== this.run) return;
    this.catchesBack = false;
    if (this.showsDetails) this.showDetails(false);
    else this.leaveElection();
  }

  /** Opens the Workbench's views of the cluster's history, or returns to the present. */
  showDetails(shown: boolean): void {
    this.showsDetails = shown;
    const position = this.run.state.trace.count;
    this.run.set({ moved: false, playing: 0, position, selection: undefined });
    if (!shown) this.store.set({ tab: "cluster", picture: undefined });
    scrollTo(0, 0);
  }

  get leader(): Member | undefined {
    const health = this.reports.latest?.health;
    // A site that serves its own cluster.json may list only the traces.
    const leads = (m: Member) =>
      health ? m.name === String(health.leader) : m.status?.role === "leader";
    return this.members.find((m) => !m.down && leads(m));
  }

  private onReport(): void {
    for (const listing of this.reports.latest?.nodes ?? [])
      this.members.find((m) => m.name === listing.name)?.update(listing);
    // Without a leader, the list of keys shows an error, which a new leader makes untrue.
    const leader = this.reports.stale ? undefined : this.reports.latest?.health?.leader;
    if (leader && leader !== this.lastLeader && this.showsKeys) void this.keys?.list.load();
    this.lastLeader = leader;
    this.keys?.leaveFailedServer();
    if (this.showsKeys && this.showsOverview) {
      const applied = this.members.map((m) => Number(m.status?.applied ?? 0));
      this.keys?.list.follow(Math.max(...applied));
    }
    // The diagram is expensive to draw, and most reports repeat the one before.
    const report = JSON.stringify([this.reports.stale, this.reports.latest]);
    const skips = this.store.state.picture === "diagram" && report === this.lastReport;
    if (this.store.run === this.run && !skips) this.store.changed();
    this.lastReport = report;
  }

  /** Connects to the nodes. If the core fails to load, the cluster is not shown. */
  async join(nodes: Listing[]): Promise<void> {
    void this.reports.refresh();
    window.addEventListener("hashchange", ({ newURL }) => {
      if (newURL.endsWith("#cluster")) this.showDetails(false);
    });
    window.addEventListener("popstate", () => this.onBack());
    try {
      await this.feed.begin(
        nodes.map((node) => node.name),
        MAX_EVENT_RATE,
      );
    } catch {
      return;
    }
    this.members = nodes.map((listing) => {
      const member: Member = new Member(listing, {
        onLines: (lines) => {
          this.received.push(lines);
          if (webSocketURL(listing.trace).host === location.host) this.reports.heard();
          this.heardFrom(member);
        },
        onDown: () => {
          // Under `synod serve`, a browser may well be unable to reach a healthy node.
          if (listing.control) this.reports.disconnected.add(member.name);
          this.heardFrom(member);
        },
        onChange: () => {
          if (!member.down) this.reports.disconnected.delete(member.name);
          this.store.changed();
        },
      });
      return member;
    });
    if (nodes.some((node) => node.kv))
      this.keys = new KeyForm(
        () => this.keyServers(),
        () => this.prefixOfSteps,
        this.store,
      );
    this.awaited = new Set(this.members);
    this.heldUntil = performance.now() + JOIN_MS;
    for (const member of this.members) member.connect();
    this.mergeSoon();
    this.store.changed();
  }

  /**
   * Returns the nodes that can take the user's reads and writes. The leader comes first, so that
   * requests need not be forwarded.
   */
  private keyServers(): string[] {
    const reported = this.reports.latest?.health?.members ?? [];
    // Only its peers notice that a node has been suspended from a terminal.
    const isSilent = (m: Member) => reported.some((r) => String(r.node) === m.name && !r.running);
    return [this.leader ?? [], this.members]
      .flat()
      .filter((m) => m.listing.kv && m.action !== "Restart" && !m.listing.frozen && !isSilent(m))
      .map((m) => webSocketURL(m.listing.kv!).href);
  }

  /** The prefix of the keys that the steps have written, or "" if none has run. */
  private get prefixOfSteps(): string {
    return this.reports.latest?.tour?.steps.length ? STEP_PREFIX : "";
  }

  private heardFrom(member: Member): void {
    // After the last node connects, wait one more merge interval for the rest of its past events.
    if (this.awaited.delete(member) && !this.awaited.size)
      this.heldUntil = Math.min(this.heldUntil, performance.now() + MERGE_EVERY_MS);
    if (member.down) this.store.changed();
    this.mergeSoon();
  }

  private mergeSoon(): void {
    this.timer ??= setTimeout(() => void this.merge(), MERGE_EVERY_MS);
  }

  /** Hands the received lines to the core, which orders them and extends the run. */
  private async merge(): Promise<void> {
    // Wait for all nodes before the first merge. Each node starts by sending its past events, which
    // are too old to be held back by LAG_US. If one node's events were merged alone, messages would
    // appear to arrive before they were sent, and would then stay in flight forever.
    const held = performance.now() < this.heldUntil;
    const lines = held ? [] : this.received.splice(0);
    const down = this.members.filter((member) => member.down);
    if (lines.length) this.lastReceived = performance.now();
    const quiet = !held && performance.now() - this.lastReceived > QUIET_MS;
    const { core } = this.feed;
    try {
      if (lines.length) await core.feed(new TextEncoder().encode(`${lines.join("\n")}\n`));
      // Mark nodes as down only after passing the lines to the core. Otherwise a node's last lines
      // would mark it as up again.
      for (const member of down) await core.loseNode(member.name);
      if (!held) await this.feed.turn(quiet ? 0 : LAG_US, this.historyToKeep());
    } catch {
      return; // the run shows the error
    }
    this.timer = undefined;
    if (!quiet || this.received.length) this.mergeSoon();
  }

  /** How many milliseconds of history to keep now, or 0 to keep all of it. */
  private historyToKeep(): number {
    const { trace, moved } = this.run.state;
    if (trace.count < SMALL_HISTORY) return 0;
    const span = (trace.at(trace.count - 1) - trace.at(0)) / 1000;
    return span > (moved ? PAUSED_HISTORY_MS : 2 * HISTORY_MS) ? HISTORY_MS : 0;
  }

  /** Whether there is anything to save. `synod play` also reads the files of stopped nodes. */
  get hasLastMinute(): boolean {
    return this.controlled || this.run.state.trace.count > 0;
  }

  /** Returns as much of the last minute as fits into a link. Only `synod play` can do that. */
  async lastMinuteExcerpt(): Promise<SharedTrace> {
    const { excerpt, notice } = await (await this.reports.post("last-minute")).json();
    return { trace: excerpt, notice };
  }

  /** Returns the last minute. It has an account only if `synod play` merges it. */
  async lastMinute(): Promise<LastMinute> {
    if (this.controlled) return (await this.reports.post("last-minute")).json();
    const trace = await this.feed.core.lines(MINUTE_MS);
    const notice = sensitiveNotice(this.run.state.trace);
    return { trace, link: await encodeTrace(trace, -1), notice };
  }
}
