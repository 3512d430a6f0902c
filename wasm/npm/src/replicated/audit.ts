// Compares the digests of a replica's state with those of its peers, and with the one that it
// stored before it restarted. The second comparison finds a change that was deployed to all
// replicas at once. No side is assumed to be right.

import type { Code } from "./code";
import type { Flags } from "./links";
import type { Machine } from "./machine";
import { NODES } from "./places";
import type { Check, Store } from "./store";

const MAX_DIGESTS = 16;
const CAUSES = "apply is not deterministic, or the class changed without a new version";
const REMEDY =
  "roll back or deploy the correct class; if this report remains, check " +
  "export({ from: node }) before you call recover(node), which cannot be undone";
const ADDED_FIELD =
  'if the class has a new field, see "Adding a field" in REPLICATED-operations.md';

function remember(digests: Map<number, string>, slot: number, digest: string): void {
  digests.set(slot, digest);
  if (digests.size > MAX_DIGESTS) digests.delete(Math.min(...digests.keys()));
}

function failuresDiffer(slot: number, before: number, now: number): string {
  const counts = `${before} commands had failed, and now ${now} do`;
  return `the state at slot ${slot} differs after a restart: ${counts}`;
}

class Peer {
  digests = new Map<number, string>();
  /** The last slot at which this peer's digest was compared. */
  compared = 0;
  /** The peer has reported a difference, which may be with the third replica. */
  disputed = false;

  constructor(readonly disk = "") {}
}

export class Audit {
  latest: NonNullable<Flags["check"]> = [];
  private digests = new Map<number, string>();
  private peers = NODES.map(() => new Peer());
  private disputes: Record<number, { disk: string; slot: number }>;
  private stored: Check | undefined;
  /** The result of repeating the stored check after a restart. */
  private repeated: Check | undefined;
  private failures: { slot: number; count: number };
  private failuresProblem: string | undefined;

  constructor(
    private store: Store,
    private code: Code,
    private machine: Machine,
  ) {
    this.disputes = store.get("disputes") ?? {};
    this.stored = store.get("check");
    this.failures = store.get("failures") ?? { slot: 0, count: 0 };
  }

  get storedSlot(): number {
    return this.stored?.slot ?? 0;
  }

  get problems(): string[] {
    const problems = Object.entries(this.disputes).map(
      ([node, { slot }]) =>
        `the state differs from replica ${node}'s at slot ${slot}: ${this.likelyCauses}`,
    );
    const { replayProblem } = this;
    return replayProblem ? [...problems, `${replayProblem}; ${REMEDY}`] : problems;
  }

  /** Whether some replica has found a difference, so that the log should be kept. */
  get mustKeepLog(): boolean {
    return this.problems.length > 0 || this.peers.some((peer) => peer.disputed);
  }

  /** Why the version must not rise, which would rule out a rollback. */
  get objection(): string | undefined {
    if (!this.mustKeepLog) return undefined;
    return this.problems[0] ?? "another replica reports that states differ; see status()";
  }

  differsFrom(node: number): boolean {
    return this.machine.version > 0 && node in this.disputes;
  }

  compared(node: number, slot: number): boolean {
    return this.peers[node]!.compared >= slot;
  }

  record(check: Check): void {
    const { slot, digest } = check;
    if (slot === this.storedSlot) {
      // The class now saves a field that it had omitted, so its digest rightly differs.
      if (digest && this.stored?.omitted?.some((name) => !check.omitted?.includes(name)))
        this.stored = this.store.set("check", { ...check, failures: this.stored.failures });
      this.repeated = check;
      this.report();
    }
    if (!digest) return;
    // Keep a check that the replay contradicts, so that the next restart repeats it.
    if (slot > this.storedSlot && !(this.replayProblem && this.code.version)) {
      this.stored = this.store.set("check", check);
      this.repeated = undefined;
    }
    this.latest = [slot, digest];
    remember(this.digests, slot, digest);
    for (const node of NODES) this.compare(node, slot);
  }

  /** Moves the stored check to a later slot, at which the peers make none. */
  advance(slot: number, digest: string | undefined): void {
    if (!this.stored || !digest || this.replayProblem) return;
    this.stored = this.store.set("check", { ...this.stored, slot, digest });
    this.repeated = undefined;
  }

  /**
   * Stores the number of failed commands before their callers get the errors. Without `versionOf`,
   * such a command may be one that the next version knows, and would execute after the deploy.
   */
  recordFailures(slot: number): void {
    const count = this.machine.ledger.failures;
    if (this.code.hasVersionOf || this.failuresProblem) return;
    if (slot > this.failures.slot && count !== this.failures.count)
      this.failures = this.store.set("failures", { slot, count });
  }

  verifyFailures(slot: number): void {
    const count = this.machine.ledger.failures;
    if (slot !== this.failures.slot || count === this.failures.count) return;
    this.failuresProblem = failuresDiffer(slot, this.failures.count, count);
    this.report();
  }

  noteFlags(node: number, disk: string, { check = [], disputed = false }: Flags): void {
    const [slot, digest] = check;
    if (this.peers[node]!.disk !== disk) this.peers[node] = new Peer(disk);
    // A peer with a new disk no longer has the state that differed.
    if ((this.disputes[node]?.disk ?? disk) !== disk) this.clearDispute(node);
    const peer = this.peers[node]!;
    peer.disputed = disputed;
    if (!slot || !digest) return;
    remember(peer.digests, slot, digest);
    this.compare(node, slot);
  }

  private get likelyCauses(): string {
    return this.code.guest?.differenceAdvice ?? `${CAUSES}; ${ADDED_FIELD}`;
  }

  private get replayProblem(): string | undefined {
    const { stored, repeated } = this;
    if (this.failuresProblem) return this.failuresProblem;
    if (!stored || !repeated) return undefined;
    const start = `the state at slot ${stored.slot} differs after a restart`;
    if (stored.failures !== repeated.failures)
      return failuresDiffer(stored.slot, stored.failures, repeated.failures);
    if (!repeated.digest || stored.digest === repeated.digest) return undefined;
    if (stored.classVersion === repeated.classVersion) return `${start}: ${this.likelyCauses}`;
    // This replica has missed a rise, after which a class need not save the old form any more.
    // Without a snapshot, it may instead have replayed the log on other field initializers.
    if (this.machine.version > stored.version && this.store.get("snapshot")) return undefined;
    const advice = this.code.guest ? "" : `; ${ADDED_FIELD}`;
    return (
      `${start}: versions ${stored.classVersion} and ${repeated.classVersion} of the class must ` +
      `apply and save alike while the group is at version ${stored.version}${advice}`
    );
  }

  private compare(node: number, slot: number): void {
    const [peer, dispute] = [this.peers[node]!, this.disputes[node]];
    const [ours, theirs] = [this.digests.get(slot), peer.digests.get(slot)];
    if (!ours || !theirs) return;
    peer.compared = Math.max(peer.compared, slot);
    if (ours === theirs) {
      if (dispute && slot >= dispute.slot) this.clearDispute(node);
    } else if (!dispute) {
      this.disputes[node] = { disk: peer.disk, slot };
      this.store.set("disputes", this.disputes);
      this.report();
    }
  }

  private clearDispute(node: number): void {
    delete this.disputes[node];
    this.store.set("disputes", this.disputes);
  }

  private report(): void {
    for (const problem of this.problems) this.code.warn(problem);
  }
}
