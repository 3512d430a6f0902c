// The hooks for the machine in ../../object, whose log holds the effects of calls instead of commands.
// The leader turns each call into an effect just before it proposes it, so no replica ever replays
// the user's code. The package does not export these hooks.

import type * as api from "@synodlab/synod";
import type { Outcome } from "../common/outcome";
import type { Proposal } from "../replica/admission";
import type { Flags, Frame } from "../replica/links";
import type { Home, Member } from "../replica/member";

/** The property of a Replicated object that holds its Effects. */
export const EFFECTS = Symbol("effects");

export interface Effects {
  /** The time at which the leader needs a tick. */
  readonly alarmAt: number;
  /** Grows with each effect that deletes a key or a row. */
  readonly deletions: number;
  /** Throws a GroupError if the Worker lacks a setting. */
  checkSetup(): void;
  /** Throws a Retry if the group must not rise to this version yet. */
  checkRise(version: number): void;
  /** Applies an entry's command. Without an outcome, the call is not spent, and may run again. */
  commit(command: unknown): Outcome | undefined;
  readonly succession: Succession;
  readonly plain: PlainPast;
  start(member: Member, home: Home, outlet: Outlet): Executor;
  /** Closes the listeners' connections, because this object may miss the next change. */
  dismissListeners(): void;
}

/** Whatever this very object has stored before its class was wrapped. */
export interface PlainPast {
  hasData(): Promise<boolean>;
  /** Whether the class uses this object itself, so that a new replica must not move in. */
  isInUse(): Promise<boolean>;
  /** Returns the time of the class's alarm, which a replica in this object may have to replace. */
  findAlarm(): Promise<number | null>;
  ring(scheduledTime: number | undefined): void;
}

/** A group's dealings with the plain object whose place it takes. */
export interface Succession {
  /** Throws if a call would hide the plain object's data. */
  admitCall(member: Member, home: Home): Promise<void>;
  /** Throws if the plain object is known to belong to another group, or to have taken this one back. */
  checkOwner(home: Home): Promise<void>;
  /** Throws the error that a call would get, without starting the group. The member must be up to date. */
  examine(member: Member, home: Home): Promise<void>;
  noteImport(member: Member, home: Home): Promise<unknown>;
  /** The member must be up to date. */
  erasePlainObject(member: Member, home: Home, isForced: boolean): Promise<void>;
  /** Throws if the plain object has changed. The member must be up to date. */
  prepareMoveOut(member: Member, home: Home): Promise<void>;
  /** Gives the saved state to the plain object. A repeated call for a cluster does nothing. */
  moveOut(home: Home, cluster: string, saved: unknown): Promise<void>;
  release(home: Home): Promise<unknown>;
}

/** The ways in which an Executor acts on its replica. */
export interface Outlet {
  /** Returns the command's slot, or undefined if the core cannot take it now. */
  propose(command: api.Command): number | undefined;
  send(to: number, frame: Frame, bytes: Uint8Array): void;
  markBusy(): void;
}

/** The part of the machine that lives as long as its replica is awake. */
export interface Executor {
  readonly flag: Flags["build"];
  readonly wantsToLead: boolean;
  readonly problems: string[];
  /** Whether the group must stay awake, even if no request is waiting. */
  readonly isBusy: boolean;
  /** Whether this leader's own entries explain why its links seem slow. */
  readonly fillsLinks: boolean;
  /** Handles a frame, or returns false to leave it to the replica. */
  take(from: number, frame: Frame, bytes: Uint8Array): boolean;
  /** Runs the calls that are waiting, and proposes their effects. */
  submit(): void;
  afterTurn(): void;
  stop(): void;
  /** Waits for the outcome of a call, and puts in an answer that has traveled outside the log. */
  complete(proposal: Proposal, logged: Promise<Outcome>): Promise<Outcome>;
  /** Returns the response that opens a listener's connection. */
  listen(headers: Record<string, string>): Response;
}
