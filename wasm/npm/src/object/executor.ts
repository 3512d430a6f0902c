// Connects the machine to a replica that is awake. On the leader, it decides when calls may run.

import type * as hooks from "../replicated/effects";
import { type Id, readEntry } from "../replicated/entry";
import type { Flags, Frame } from "../replicated/links";
import type { Member } from "../replicated/member";
import type { Outcome } from "../replicated/outcome";
import { toText } from "../replicated/parts";
import { MAX_REQUESTS } from "../replicated/requests";
import { Answers } from "./answers";
import { mayRun, successor } from "./builds";
import type { LateUses } from "./late";
import type { Listeners } from "./listeners";
import { Pipeline, type Request } from "./pipeline";
import type { Program } from "./runner";
import type { Table } from "./table";

/** How long a replica may wait in vain for the outcome of its vote before its listeners must go. */
const DOUBT_MS = 3000;
const NO_BUILD =
  "calls wait, because no reachable object runs the Worker version of the last call, and no two " +
  "run the same version; finish the deploy or roll it back";

export class Executor implements hooks.Executor {
  private queue = new Map<string, Request>();
  private answers = new Answers();
  private pipeline: Pipeline | undefined;
  /** The last slot that this replica had voted in when it began to lead. */
  private inherited: number | undefined;
  private progress = { applied: 0, at: Date.now() };

  constructor(
    private program: Program,
    private table: Table,
    private listeners: Listeners,
    private member: Member,
    private outlet: hooks.Outlet,
    private lateUses: LateUses,
  ) {}

  get flag(): Flags["build"] {
    if (this.member.state.halted) return undefined;
    return { id: this.program.build, head: this.table.head };
  }

  get problems(): string[] {
    const { table, program } = this;
    const { status, peers } = this.member;
    const { problems } = this.lateUses;
    // All replicas would say the same.
    if (status.role !== "leader") return problems;
    if (table.alarm?.error !== undefined)
      problems.push(`the alarm has failed, and will run again: ${table.alarm.error}`);
    const { build } = program;
    if (!mayRun(build, table, peers) && successor(build, table, peers) === undefined)
      problems.push(NO_BUILD);
    return problems;
  }

  take(from: number, frame: Frame, bytes: Uint8Array): boolean {
    if (frame.kind === "answer") this.answers.receive(frame.id, frame.ticket, toText(bytes));
    if (frame.kind !== "forward") return false;
    const entry = readEntry(bytes);
    const isCall = entry.action ? entry.action.kind === "tick" : entry.checkAfter === undefined;
    if (isCall && this.queue.size < 3 * MAX_REQUESTS)
      this.queue.set(String(entry.id), { from, entry, bytes });
    return isCall;
  }

  submit(): void {
    const { queue, member, table } = this;
    const { status, log, state } = member;
    // The replicas at which the calls wait will send them to the next leader.
    if (status.role === "follower") queue.clear();
    if (status.role !== "leader") {
      this.pipeline = undefined;
      this.inherited = undefined;
      return;
    }

    if (this.inherited === undefined) {
      log.flush(); // shows the slots that the election has brought
      this.inherited = log.lastSlot;
    }
    if (!this.pipeline?.settle()) this.pipeline = undefined;
    this.pipeline?.endBatch();
    if (this.pipeline && !this.pipeline.flush()) return;
    if (!queue.size && !this.pipeline?.hasSuspects) return;
    // A call that ran before the inherited effects would only have to run again.
    if (log.delivered < this.inherited || !this.mayRunOrHandOver()) return;

    this.pipeline ??= new Pipeline(this.program, table, state, this.outlet);
    this.pipeline.startBatch(queue);
  }

  afterTurn(): void {
    const { applied } = this.member.state;
    this.listeners.announce(this.table.changes);
    if (!this.mayMissChange || applied !== this.progress.applied)
      this.progress = { applied, at: Date.now() };
    else if (Date.now() - this.progress.at >= DOUBT_MS) this.listeners.dismiss();
  }

  stop(): void {
    this.listeners.announce(this.table.changes);
    if (this.mayMissChange) this.listeners.dismiss();
  }

  complete(id: Id, logged: Promise<Outcome>): Promise<Outcome> {
    return this.answers.complete(id, logged);
  }

  listen(headers: Record<string, string>): Response {
    return this.listeners.accept(this.table.changes, headers);
  }

  /** Whether this replica has voted for an entry that it has not applied. */
  private get mayMissChange(): boolean {
    return this.member.log.lastSlot > this.member.state.applied;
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
