// One node of the live cluster: its entry in cluster.json, and the connection to its trace.

import type { Listing, Status } from "../state/served-by";

const RETRY_MS = [500, 1000, 2000, 5000];

export interface MemberEvents {
  /** One or more lines of JSON have arrived. */
  onLines(lines: string): void;
  onDown(): void;
  onChange(): void;
}

export class Member {
  status: Status | undefined;
  /**
   * Whether the node's trace is unreachable. It is false until the first connection attempt fails.
   */
  down = false;
  /** When the node went down, by `performance.now()`. */
  downSince = -Infinity;
  /** When the node's role last changed, by `performance.now()`. */
  roleSince = -Infinity;
  private statusLine = "";
  private socket: WebSocket | undefined;
  private failures = 0;
  private retry: ReturnType<typeof setTimeout> | undefined;

  constructor(
    public listing: Listing,
    private events: MemberEvents,
  ) {
    this.status = listing.status;
  }

  get name(): string {
    return this.listing.name;
  }

  /** What a click would do, or undefined if the page has no control over the process. */
  get action(): "Stop" | "Restart" | undefined {
    if (!this.listing.control) return undefined;
    return this.listing.pid ? "Stop" : "Restart";
  }

  /** Takes the node's entry from a newer report, and connects at once to a new process. */
  update(listing: Listing): void {
    const restarted = listing.pid && listing.pid !== this.listing.pid;
    this.listing = listing;
    if (!restarted) return;
    this.failures = 0;
    this.connect();
  }

  connect(): void {
    if (this.socket) return;
    if (this.listing.control && !this.listing.pid) return this.disconnected();
    try {
      this.socket = new WebSocket(webSocketURL(this.listing.trace));
    } catch {
      return this.disconnected();
    }
    this.socket.onopen = () => {
      [this.down, this.failures] = [false, 0];
      this.events.onChange();
    };
    this.socket.onmessage = ({ data }) => typeof data === "string" && this.receive(data);
    this.socket.onclose = () => this.disconnected();
  }

  private disconnected(): void {
    if (!this.down) this.downSince = performance.now();
    [this.socket, this.down] = [undefined, true];
    this.events.onDown();
    const delay = RETRY_MS[Math.min(this.failures++, RETRY_MS.length - 1)];
    clearTimeout(this.retry);
    this.retry = setTimeout(() => this.connect(), delay);
  }

  /**
   * Handles lines from the trace connection. Most are events, and some report the node's status.
   */
  private receive(lines: string): void {
    this.events.onLines(lines);
    const line = lines.split("\n").findLast((l) => l.startsWith('{"status"'));
    const status = line && line !== this.statusLine ? parseStatus(line) : undefined;
    if (!status) return;
    // A different cluster now serves this address. Reload, so that the two logs are not mixed.
    if (this.status?.cluster && status.cluster && status.cluster !== this.status.cluster)
      location.reload();
    if (this.statusLine && status.role !== this.status?.role) this.roleSince = performance.now();
    [this.statusLine, this.status] = [line!, status];
    this.events.onChange();
  }
}

function parseStatus(line: string): Status | undefined {
  try {
    const { status } = JSON.parse(line) as { status?: unknown };
    return typeof status === "object" && status !== null ? status : undefined;
  } catch {
    return undefined;
  }
}

export function webSocketURL(address: string): URL {
  return new URL(address, document.baseURI.replace(/^http/, "ws"));
}
