// Replicated Durable Objects and their client. synod.d.ts exports these declarations.

import type { Status } from "./replica.js";

// @ts-ignore: the namespace exists only in a project with the types of Workers
type Brand = Rpc.DurableObjectBranded;

/** Lets the types of Workers, if the project has them, accept a class as a Durable Object. */
declare const Base: abstract new () => unknown extends Brand ? object : Brand;

/**
 * A Durable Object whose state is replicated across three objects. Extend this class, bind your
 * subclass with SQLite storage, and call it through `group`. See REPLICATED.md for a guide.
 * For a new class, use `replicate` instead.
 *
 * A subclass should declare two static members, which that guide explains:
 * `version`, a positive integer, and `versionOf(command)`, which returns the version that a command
 * needs, or undefined for an unknown command.
 *
 * Without `version`, all values are stored as JSON. A result whose contents JSON would drop arrives
 * intact, unless a version would not allow it either, as with an instance of your own class. It
 * then arrives as JSON, and the object logs a warning. A Date in the state that becomes a string
 * only turns off the comparison of states, and that of results once a snapshot holds it. While
 * states differ, the replicas keep their logs only if one of them is known to be wrong.
 *
 * `static caches = ["index"]` lists the fields that `save` and `restore` need not bring back. If any
 * other field would be lost, the group keeps its log, and `status()` names the field. That check
 * ignores functions, `ctx`, `env`, bindings, stubs, promises, the order of a Map or a Set, a small
 * value that only the constructor sets, and a field that has "version" in its name and holds the
 * version.
 *
 * A replica knows that its state is wrong in three cases:
 *
 * - Replaying the log changes a result that a caller has received. For a throw, only the fact that
 *   it threw counts. The order of properties, a Map or a Set does not, and neither does a property
 *   that no result in the log has had. Such a property does count in a member of a Set, in an object
 *   with over 32 properties, and while the log's results have over 64 different ones.
 * - The snapshot and the log give another state than the one that it had saved, apart from its form.
 * - Both peers agree on another state. A peer that is wrong for one of the first two reasons does
 *   not count, so a faulty deploy cannot silence the last sound replica.
 *
 * This type leaves the names `ctx`, `env` and `alarm` to the subclass. To inherit them, import the
 * class from "@synodlab/synod/replicated".
 */
export abstract class Replicated<Command = unknown, Query = unknown> extends Base {
  constructor(state: object, env: object);
  /**
   * Executes a command. It runs on every replica, so it must be synchronous and depend only on the
   * state and its arguments. `time` is in milliseconds since 1970. `version` is the version that
   * was in effect for this command. Neither ever decreases. During the call, the global clock
   * returns `time`, and random numbers come from a seed in the log.
   *
   * `time` comes from the clock of the replica that received the command. In a class without a
   * version, it comes from the caller, and is corrected if it is more than 2 s off. That takes a
   * round trip, so the first call can time out if an object is unreachable too.
   */
  abstract apply(command: Command, time: number, version?: number): unknown;
  /**
   * Answers a read. It must not change the state. `time` comes from the answering replica, and is
   * at least that of the last command.
   */
  query(query: Query, time?: number): unknown;
  /**
   * Returns the whole state, in the form that this version of the class uses. With a version, an
   * object that appears twice stays one object, a Buffer becomes a Uint8Array, and each view gets
   * its own buffer.
   *
   * A group records its initial state with its first command, or in a snapshot just after it if the
   * two exceed 64 KiB. It takes a snapshot after 1 MB of commands, or the size of its state if that
   * is more. Before it sleeps, it takes one if two replicas agree on the state, and the state is
   * below 128 KB or the log has 1/64 of its size.
   */
  abstract save(version?: number): unknown;
  /**
   * Replaces the whole state with one that `save(version)` has returned. It is also called on a
   * spare instance, to check that the spare has the same state and fields. That happens after the
   * first command, before a snapshot or a rise, and for `import`, `recover` and `export({ from })`.
   *
   * A snapshot skips the check if the state is above 10 MB. In a class without a version, it skips
   * the check above 2 MB, unless JSON changes a value.
   */
  abstract restore(saved: unknown, version?: number): void;
  /**
   * Schedules a command to be executed once, at `time`. Only `apply` may call it. The command is
   * not passed to `versionOf`. Its result is dropped, and its error is logged. If more than 1,000
   * are due at once, a caller's command can come between them, and the rest get a later time.
   */
  protected proposeAt(time: number, command: Command): void;
  /**
   * Handles requests from `group` and from the other replicas. It answers any other request with
   * status 404.
   */
  fetch(request: Request): Promise<Response>;
}

/**
 * Returns a client for the group of three objects that has this name in the namespace. Creating a
 * client sends no requests.
 */
export function group<Command = unknown, Query = unknown>(
  namespace: object,
  name: string,
  options?: GroupOptions,
): GroupClient<Command, Query>;

export interface GroupOptions {
  /**
   * Three location hints, such as "wnam", one for each replica. A hint applies only when its object
   * is created. Without hints, all three objects are created near the first caller, so one
   * troubled region can stop the group. An unknown hint is logged.
   *
   * The leader hands over once its commands and reads have needed more than 500 ms to reach a
   * majority for 3 s, and it logs that. The other two replicas must be healthy, and a round trip
   * between them must take at most half as long as the leader waits. If the next leader is slow
   * too, the pause between hand-overs grows to about five minutes.
   */
  locations?: readonly string[];
  /**
   * How long a call keeps retrying, in milliseconds, up to 30,000. Default: 10,000. It applies to
   * each step of `import`, `recover`, `move` and `destroy`.
   *
   * A call asks a second object when the first fails, or has been silent for 500 ms or a quarter of
   * this time. The isolate then asks that object last for 30 s. Retries back off from 50 ms to 2 s,
   * and skip an object that Cloudflare reports as overloaded.
   */
  timeoutMs?: number;
}

export interface Group<Command = unknown, Query = unknown> {
  /** Executes a command exactly once, and returns the result of `apply` or throws its error. */
  propose<Result = unknown>(command: Command): Promise<Result>;
  /**
   * Returns the result of `query` on a state that includes every command acknowledged before this
   * call.
   */
  read<Result = unknown>(query?: Query): Promise<Result>;
}

/** All calls of a group. GROUPS.md explains those that operate it. */
export interface GroupClient<Command = unknown, Query = unknown> extends Group<Command, Query> {
  /**
   * Executes a command exactly once, and returns the result of `apply` or throws its error. For ten
   * minutes, calls with the same `key` get the outcome of the first one. If that was large and has
   * been given up, they get an error with the name "ResultGoneError".
   */
  propose<Result = unknown>(
    command: Command,
    options: { key?: string | null | undefined },
  ): Promise<Result>;
  propose<Result = unknown>(command: Command): Promise<Result>;
  /**
   * Makes the replicas compare their states, and reports on each. It needs no majority, and waits
   * 5 s for a silent object. Replicas also compare their states after the first command of each
   * version, before each snapshot, and after most restarts. A replica whose state is wrong
   * reports that here, and answers no command, read or `export()`.
   */
  status(): Promise<GroupStatus>;
  /**
   * Returns a link to a diagram of up to 200 events from each replica. It names any replica that
   * did not answer, and leaves out the messages whose arrival is unknown. A crash loses the events
   * since the replica last woke. `publicUrl` is the URL of a playground. Without it, you get only
   * the part from `#t=` on, which `svg` accepts too.
   */
  trace(options?: { publicUrl?: string }): Promise<string>;
  /**
   * Returns a backup with every acknowledged command. With `from`, it reads the storage of that one
   * replica instead, which needs no majority but may lack recent commands. It fails if the group was
   * never used, and while the state cannot be saved.
   */
  export(options?: { from?: number }): Promise<string>;
  /**
   * Loads a backup, atomically, into a group that has executed no command. A client without
   * `locations` uses those of the backup. The group rises to the version of its class, and overdue
   * timers run at once, each with its own time.
   *
   * With `replace`, it discards the state of a group that is in use, which cannot be undone. That
   * needs all three objects, and calls wait meanwhile.
   */
  import(backup: string, options?: { replace?: boolean }): Promise<void>;
  /**
   * Copies the keys, tables and alarm of the plain object with the group's name or ID into a group that
   * has executed no call. Use it after you have wrapped a deployed class in `replicate`. The plain object
   * keeps its data. The call does nothing if that object is empty, or if the group has imported the same
   * data before.
   */
  importPlainObject(): Promise<void>;
  /**
   * Deletes the data and the alarm of that plain object, which a rollback to the unwrapped class then
   * lacks. Without `force`, it fails unless the group has imported or given up exactly the data that the
   * object has now.
   */
  erasePlainObject(options?: { force?: boolean }): Promise<void>;
  /**
   * Stops the group, replaces that plain object's keys, tables and alarm with the group's, and destroys
   * the group. Call it before you unwrap a class. If it is interrupted, call it again. It leaves the
   * plain object's data alone if the group has no state.
   */
  moveOut(): Promise<void>;
  /** Deletes the storage of all the group's objects. A later call creates an empty group. */
  destroy(): Promise<void>;
  /**
   * Rebuilds the group from one replica's state and the later commands of the other two. It refuses
   * if one of those does not answer or may have newer data, unless you list that one as `lost`.
   * If it raises the version, a second object must run the new class. This is also how you accept
   * a state that the replicas refuse to answer from.
   *
   * For a Go machine, it also refuses if the deployed code changes the stored snapshot, unless you
   * set `acceptNewFormat`. Whatever that code drops is then lost, so first import
   * `export({ from: node })` into a new group, and check that copy.
   */
  recover(
    node: number,
    options?: { lost?: readonly number[]; acceptNewFormat?: boolean },
  ): Promise<void>;
  /** Moves a replica to a new object with this location hint, while the group keeps working. */
  move(node: number, location: string): Promise<void>;
}

export interface GroupStatus {
  leader: number | undefined;
  /** The version that is in effect. You cannot roll back to an earlier one. */
  version: number;
  /** The problems of all replicas. It is empty if the group is healthy. */
  problems: string[];
  replicas: ReplicaStatus[];
}

/** The optional fields are missing if the replica is unreachable or cannot start. */
export interface ReplicaStatus {
  node: number;
  /** The name of the replica's Durable Object. */
  object: string;
  reachable: boolean;
  role?: Status["role"];
  votes?: boolean;
  /** The last slot that the replica knows to be chosen, and the last one that it has executed. */
  chosen?: number;
  applied?: number;
  /** The version in effect at `applied`, and the version of the class that the object runs. */
  version?: number;
  classVersion?: number;
  problems: string[];
}

/**
 * Thrown when a call does not complete in time. The command may still be executed, but at most
 * once.
 */
export class UnavailableError extends Error {
  /** An object is overloaded, or the group's memory for calls or keys is full. Do not retry now. */
  readonly overloaded?: boolean;
}

/**
 * Thrown when retrying cannot help until you fix the cause. If the cause arose during the call, the
 * command may still be executed, but at most once.
 */
export class GroupError extends Error {
  constructor(code: GroupError["code"], message: string);
  /**
   * - "outdated": deploy the newer class or package, or correct the unknown command.
   * - "state": roll back, fix `save` or `restore`, or resolve the difference between states.
   * - "setup": add the binding, method or version that the message names.
   * - "destroyed": call `destroy` again, to finish it.
   * - "refused": meet the condition of the operation that the message names.
   */
  readonly code: "outdated" | "state" | "setup" | "destroyed" | "refused";
}
