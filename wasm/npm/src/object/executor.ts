// Connects the machine to a replica that is awake. On the leader, it decides when calls may run.

import { readEntry } from "../group/common/entry";
import type { Outcome } from "../group/common/outcome";
import { toText } from "../group/common/parts";
import { NODES } from "../group/common/places";
import type * as hooks from "../group/machine/effects";
import type { Proposal } from "../group/replica/admission";
import type { Flags, Frame } from "../group/replica/links";
import type { Member } from "../group/replica/member";
import { mayRun, successor } from "./builds";
import { SQL_FORMAT } from "./format";
import type { Listeners } from "./listeners";
import type { Pipeline } from "./pipeline";
import { Queue } from "./queue";
import type { Table } from "./table";

/** How long a replica may wait in vain for the outcome of its vote before its listeners must go. */
const DOUBT_MS = 3000;
/** A plain object loses its fields after this idle time, too. */
const HIBERNATE_MS = 10_000;
/** A later change of leader is a failover, and must not be undone for the sake of the fields. */
const WAKING_MS = 2000;
/** The followers must hear from the leader between batches, or they replace it. */
const BATCH_MS = 100;
const NO_BUILD =
  "calls wait, because no reachable object runs the Worker version of the last call, and no two " +
  "run the same version; finish the deploy or roll it back";

export class Executor implements hooks.Executor {
  private queue = new Queue();
  /** The last slot that this replica had voted in when it began to lead. */
  private inherited: number | undefined;
  /** Whether the pipeline has begun to propose since then. */
  private hasResumed = false;
  /** An error of the driver in a batch, which the next turn throws. */
  private crash: { error: unknown } | undefined;
  private progress = { applied: 0, at: Date.now() };
  private wokeAt = Date.now();

  constructor(
    private pipeline: Pipeline,
    private table: Table,
    private listeners: Listeners,
    private member: Member,
    private outlet: hooks.Outlet,
  ) {}

  get flag(): Flags["build"] {
    if (this.member.state.halted) return undefined;
    const { program, hasInstance } = this.pipeline;
    return {
      id: program.build,
      head: this.table.head,
      hasInstance: hasInstance || undefined,
      time: Date.now(),
    };
  }

  get wantsToLead(): boolean {
    return this.pipeline.hasLateWrites;
  }

  get isBusy(): boolean {
    // No caller waits for an alarm or a late write, so nothing else would keep the group awake.
    if (this.pipeline.hasAlarm || this.pipeline.hasLateWrites) return true;
    // A migration's caller may give up, and each later call would have to start it again.
    return this.pipeline.isRunning || this.fillsLinks;
  }

  get fillsLinks(): boolean {
    return this.pipeline.isSendingLargeEffect;
  }

  get problems(): string[] {
    const { table, pipeline } = this;
    const { status, peers } = this.member;
    const { lateUses, startFailure } = pipeline.program;
    const { problems } = lateUses;
    // All replicas would say the same.
    if (status.role !== "leader") return problems;
    if (startFailure !== undefined)
      problems.push(`the latest call has failed in the constructor: ${startFailure}`);
    if (table.alarm?.error !== undefined)
      problems.push(`the alarm has failed, and will run again: ${table.alarm.error}`);
    const { build } = pipeline.program;
    if (!mayRun(build, table, peers) && successor(build, table, peers) === undefined)
      problems.push(NO_BUILD);
    return problems;
  }

  take(from: number, frame: Frame, bytes: Uint8Array): boolean {
    if (frame.kind === "answer")
      this.pipeline.answers.receive(frame.id, frame.ticket, toText(bytes));
    if (frame.kind === "postponed") this.pipeline.answers.postpone(frame.id, frame.why);
    if (frame.kind !== "forward" || frame.movesClock) return false;
    const entry = readEntry(bytes);
    const isCall = entry.action ? entry.action.kind === "tick" : entry.checkAfter === undefined;
    if (isCall) this.queue.add(from, entry);
    return isCall;
  }

  submit(): void {
    const { queue, pipeline, outlet } = this;
    const { status, log, state } = this.member;
    if (this.crash) throw this.crash.error;
    pipeline.program.rise.notePeers(this.member.peers);
    // The replicas at which the calls wait will send them to the next leader.
    if (status.role === "follower") queue.clear();
    if (status.role !== "leader") this.leaveOffice();
    if (!pipeline.isRunning) {
      pipeline.endBatch();
      pipeline.settle(state.applied);
    }
    if (status.role !== "leader") return;

    if (this.inherited === undefined) {
      log.flush(); // shows the slots that the election has brought
      this.inherited = log.lastSlot;
      if (!pipeline.isRunning) pipeline.settle(state.applied);
    }
    queue.expire();
    if (this.hasResumed && !pipeline.flush(outlet)) return;
    if (pipeline.isRunning) return;
    const hasWork = queue.size > 0 || (pipeline.hasLateWrites && !this.hasResumed);
    if (!hasWork) return this.yieldToLateWrites();
    // A call that ran before the inherited effects would only have to run again.
    if (log.delivered < this.inherited || !this.mayRunOrHandOver()) return;
    if (!this.hasResumed && this.defersToInstance()) return;
    // A call may store the first page, and a peer that has not been heard may run an older package.
    const mayRise = pipeline.program.sqlite && state.machine.version < SQL_FORMAT;
    if (mayRise && !this.member.peers.doneWaiting) return;

    if (!this.hasResumed) {
      this.hasResumed = true;
      pipeline.resume();
      // A slow call may have cost the last leader its office. If a newer call overtook it here,
      // that leader's run could never count, and each leader would have to start it again.
      queue.sortByAge(this.table.alarm?.at ?? 0);
      if (!pipeline.flush(outlet)) return;
    }
    pipeline
      .runBatch(queue, state.machine, outlet, this.startBatchTimer())
      .catch((error: unknown) => {
        this.crash = { error };
        outlet.markBusy();
      });
  }

  afterTurn(): void {
    const { applied } = this.member.state;
    this.pipeline.settleLateWrites(this.member.state.machine);
    this.listeners.announce(this.table.changes);
    if (!this.mayMissChange || applied !== this.progress.applied)
      this.progress = { applied, at: Date.now() };
    else if (Date.now() - this.progress.at >= DOUBT_MS) this.listeners.dismiss();
  }

  stop(): void {
    this.queue.clear();
    this.pipeline.suspend();
    this.listeners.announce(this.table.changes);
    if (this.mayMissChange) this.listeners.dismiss();
  }

  complete(proposal: Proposal, logged: Promise<Outcome>): Promise<Outcome> {
    return this.pipeline.answers.complete(proposal, logged);
  }

  listen(headers: Record<string, string>): Response {
    return this.listeners.accept(this.table.changes, headers);
  }

  /** Whether this replica has voted for an entry that it has not applied. */
  private get mayMissChange(): boolean {
    return this.member.log.lastSlot > this.member.state.applied;
  }

  /**
   * Returns a function that reports whether a batch must end. On Cloudflare, this object's clock
   * stands still while its calls compute, so it also reads the clocks in the followers' messages.
   */
  private startBatchTimer(): () => boolean {
    const { peers } = this.member;
    const clocks = [Date.now, ...NODES.map((node) => () => peers.flags(node)?.build?.time)];
    const starts = clocks.map((clock) => clock() ?? Number.POSITIVE_INFINITY);
    return () => clocks.some((clock, i) => (clock() ?? 0) - starts[i]! >= BATCH_MS);
  }

  private leaveOffice(): void {
    this.inherited = undefined;
    this.hasResumed = false;
    this.pipeline.suspend();
  }

  /**
   * Any replica may win the election that ends a sleep, but only the last leader has the fields.
   * Hands over to that one, or waits to hear from it, and reports whether calls must wait.
   */
  private defersToInstance(): boolean {
    const { peers, log, state } = this.member;
    if (this.pipeline.hasInstance || Date.now() - this.wokeAt > WAKING_MS) return false;
    const holder = NODES.find((node) => {
      const { id, head, hasInstance } = peers.flags(node)?.build ?? {};
      return hasInstance && head === this.table.head && id === this.pipeline.program.build;
    });
    if (holder === undefined)
      return !peers.doneWaiting && this.wokeAt - state.machine.time < HIBERNATE_MS;
    log.replica.transfer(holder);
    return true;
  }

  /** An idle leader hands over to a replica whose instance has written outside a call. */
  private yieldToLateWrites(): void {
    const { peers, log } = this.member;
    const writer = NODES.find((node) => {
      const flags = peers.flags(node);
      return flags?.wantsToLead && flags.build?.head === this.table.head;
    });
    if (writer !== undefined && !this.pipeline.hasPending) log.replica.transfer(writer);
  }

  private mayRunOrHandOver(): boolean {
    const { peers, log } = this.member;
    const build = this.flag?.id;
    if (build && mayRun(build, this.table, peers)) return true;
    const node = successor(build, this.table, peers);
    if (node !== undefined) log.replica.transfer(node);
    return false;
  }
}
