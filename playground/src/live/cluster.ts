// A live cluster, where a node serves this page: what its nodes do as a diagram, who leads, and how
// far each node is. It is read from their traces.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Cores } from "../engine/cores";
import { time } from "../model/narration";
import { ExternalRun } from "../state/external-run";
import type { Run } from "../state/run";
import type { Store } from "../state/store";
import { KeyForm } from "./key-form";

/** How many events a second are drawn at most. Of a busier cluster whole commands are left out. */
const MOST = 120;
/** How long an event waits for those that belong before it, which come on other connections. */
const LAG_US = 3_000_000;
/** When nothing has come for so long, what still waits is drawn. */
const QUIET_MS = 1000;
const TURN_MS = 150;
/** How long the first picture waits for a node that neither answers nor refuses. */
const JOIN_MS = 3000;
/** How far one can look back, at least. The picture begins anew when it is twice as long. */
const KEPT_MS = 150_000;
/** After this time the past is dropped even if somebody looks at it. */
const LOOKED_AT_MS = 1_800_000;
/** What the button keeps. */
const MINUTE_MS = 60_000;
/** How many events the panel lists. */
const LISTED = 200;
const RETRY_MS = [500, 1000, 2000, 5000];

interface Status {
  node: number | string;
  role?: string;
  leader?: number | string;
  ballot?: string;
  chosen?: number;
  applied?: number;
  ready?: boolean;
}

interface Member {
  name: string;
  trace: string;
  status: Status | undefined;
  /** The line that the status was read from. */
  said: string;
  up: boolean;
  tries: number;
}

export class Cluster {
  /** What the nodes do, as a run. */
  readonly run: Run;
  readonly feed: ExternalRun;
  private members: Member[] = [];
  private keys: KeyForm | undefined;
  private only = "";
  private beats = false;
  /** What came since the last turn. */
  private frames: string[] = [];
  private timer: ReturnType<typeof setTimeout> | undefined;
  private heard = 0;
  /** The nodes whose first frame is still to come, and until when the frames of the others wait. */
  private awaited = new Set<Member>();
  private heldUntil = 0;

  constructor(
    private store: Store,
    cores: Cores,
  ) {
    this.run = store.newRun();
    this.feed = new ExternalRun(this.run, cores, "cluster", "Live cluster");
  }

  get present(): boolean {
    return this.members.length > 0;
  }

  /** Shows the nodes that serve this page. */
  async join(nodes: unknown[]): Promise<void> {
    try {
      this.members = nodes.filter(isNode).map((n) => ({
        name: n.name,
        trace: n.trace,
        status: n.status,
        said: "",
        up: false,
        tries: 0,
      }));
      if (!this.present) return;
      const kv = nodes.filter(isNode).find((n) => n.kv)?.kv;
      if (kv) this.keys = new KeyForm(new URL(kv, wsBase()), this.store);
      await this.feed.begin(
        this.members.map((m) => m.name),
        MOST,
      );
      this.awaited = new Set(this.members);
      this.heldUntil = performance.now() + JOIN_MS;
      for (const m of this.members) this.connect(m);
      this.turnSoon();
      this.store.changed();
    } catch {
      this.members = [];
    }
  }

  private connect(m: Member): void {
    let socket: WebSocket;
    try {
      socket = new WebSocket(new URL(m.trace, wsBase()));
    } catch {
      return this.stopAwaiting(m);
    }
    socket.onopen = () => {
      [m.up, m.tries] = [true, 0];
      this.store.changed();
    };
    socket.onmessage = (e: MessageEvent) => typeof e.data === "string" && this.receive(m, e.data);
    socket.onclose = () => {
      m.up = false;
      this.stopAwaiting(m);
      void this.feed.core.loseNode(m.name);
      this.turnSoon();
      this.store.changed();
      setTimeout(() => this.connect(m), RETRY_MS[Math.min(m.tries++, RETRY_MS.length - 1)]);
    };
  }

  /** One frame: one or several lines of JSON, most of them events, some the state of the node. */
  private receive(m: Member, frame: string): void {
    this.frames.push(frame);
    this.stopAwaiting(m);
    this.turnSoon();
    const said = frame.split("\n").findLast((line) => line.startsWith('{"status"'));
    if (!said || said === m.said) return;
    [m.said, m.status] = [said, statusOf(said) ?? m.status];
    this.store.changed();
  }

  /** The last node gets one turn more, for the rest of its past. */
  private stopAwaiting(m: Member): void {
    if (this.awaited.delete(m) && !this.awaited.size)
      this.heldUntil = Math.min(this.heldUntil, performance.now() + TURN_MS);
  }

  private turnSoon(): void {
    this.timer ??= setTimeout(() => void this.turn(), TURN_MS);
  }

  /** Has what came drawn. When nothing more comes, what still waits is drawn, too. */
  private async turn(): Promise<void> {
    // Each node begins with its past, which is older than the lag. If that of one were drawn alone,
    // its messages would arrive before they are sent, and stay on their way for ever.
    const frames = performance.now() < this.heldUntil ? [] : this.frames.splice(0);
    if (frames.length) this.heard = performance.now();
    const quiet = performance.now() - this.heard > QUIET_MS;
    try {
      if (frames.length)
        await this.feed.core.feed(new TextEncoder().encode(`${frames.join("\n")}\n`));
      await this.feed.turn(quiet ? 0 : LAG_US, this.past());
    } catch {
      return; // the run says what happened
    }
    this.timer = undefined;
    if (!quiet || this.frames.length) this.turnSoon();
  }

  /** How much of the past is to be kept now, in ms; 0: all of it. */
  private past(): number {
    const { trace, moved } = this.run.state;
    if (!trace.count) return 0;
    const span = (trace.at(trace.count - 1) - trace.at(0)) / 1000;
    return span > (moved ? LOOKED_AT_MS : 2 * KEPT_MS) ? KEPT_MS : 0;
  }

  /** The last minute as a file of events. */
  lastMinute(): Promise<string> {
    return this.feed.core.lines(MINUTE_MS);
  }

  /** One sentence about the cluster as it is now. */
  get standing(): string {
    const up = this.members.filter((m) => m.up);
    const leader = up.find((m) => m.status?.role === "leader");
    const all = up.length === 1 ? "One node answers" : `All ${up.length} nodes answer`;
    const some =
      up.length === this.members.length
        ? all
        : `${up.length} of ${this.members.length} nodes answer`;
    if (!up.length) return "No node answers.";
    return `${some}${leader ? `, and node ${leader.name} leads` : ". No leader is known"}.`;
  }

  /** What is left out of the picture, "" if nothing is. */
  get sampling(): string {
    const part = this.run.state.describe?.part ?? 1;
    return part > 1 ? `1 of ${part} commands is drawn.` : "";
  }

  panel(app: App): TemplateResult {
    return html`<section>
        <h2>Nodes</h2>
        <div class="scroll" tabindex="0" role="region" aria-label="Nodes">
          <table class="state cluster">
            <thead>
              <tr>
                <th scope="col">node</th>
                <th scope="col">role</th>
                <th scope="col">leader</th>
                <th scope="col">ballot</th>
                <th scope="col">chosen</th>
                <th scope="col">applied</th>
              </tr>
            </thead>
            <tbody>
              ${this.members.map((m) => this.row(m))}
            </tbody>
          </table>
        </div>
      </section>
      ${this.keys?.view() ?? nothing}
      <section>
        <h2>
          Last events<small>${this.only ? `of node ${this.only}, ` : ""}newest first</small>
        </h2>
        <label class="check">
          <input
            type="checkbox"
            .checked=${this.beats}
            @change=${() => {
              this.beats = !this.beats;
              void this.feed.core.showBeats(this.beats);
              this.store.changed();
            }}
          />
          Show heartbeats
        </label>
        ${this.log(app)}
      </section>`;
  }

  private log(app: App): TemplateResult {
    const { trace, describe } = this.run.state;
    const speech = this.run.speech;
    const only = describe?.nodes.findIndex((n) => n.name === this.only) ?? -1;
    const rows = [];
    for (let i = trace.count - 1; i >= 0 && rows.length < LISTED; i--)
      if (only < 0 || trace.node(i) === only) rows.push(i);
    if (!rows.length || !speech) return html`<p class="quiet">${this.emptyText()}</p>`;
    return html`<ol class="log">
      ${rows.map(
        (i) =>
          html`<li>
            <button class="jump" @click=${() => app.go(i + 1)}>${time(trace.at(i))}</button>
            ${speech.sentence(i)}
          </li>`,
      )}
    </ol>`;
  }

  /** Why no event is listed. */
  private emptyText(): string {
    const who = this.only ? `node ${this.only}` : "any node";
    const but = this.beats ? "" : " except heartbeats";
    return `No events${but} have arrived from ${who} since this page was opened.`;
  }

  private row(m: Member): TemplateResult {
    const s = m.status;
    const say = (x: unknown) => (m.up && x !== undefined && x !== "" ? String(x) : "–");
    return html`<tr class=${m.up ? "" : "down"}>
      <th scope="row">
        <button
          aria-pressed=${this.only === m.name}
          title="Show only the events of this node"
          @click=${() => {
            this.only = this.only === m.name ? "" : m.name;
            this.store.changed();
          }}
        >
          ${m.name}${m.up ? nothing : html`<small> no answer</small>`}
        </button>
      </th>
      <td>${say(s?.ready === false ? "not ready" : s?.role)}</td>
      <td>${say(s?.leader)}</td>
      <td>${say(s?.ballot)}</td>
      <td>${say(s?.chosen)}</td>
      <td>${say(s?.applied)}</td>
    </tr>`;
  }
}

function statusOf(line: string): Status | undefined {
  try {
    const { status } = JSON.parse(line) as { status?: unknown };
    return typeof status === "object" && status !== null ? (status as Status) : undefined;
  } catch {
    return undefined;
  }
}

function isNode(n: unknown): n is { name: string; trace: string; kv?: string; status?: Status } {
  const node = n as Record<string, unknown> | null;
  return typeof node?.name === "string" && typeof node.trace === "string";
}

function wsBase(): string {
  return document.baseURI.replace(/^http/, "ws");
}
