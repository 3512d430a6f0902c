// The table synod_facts, which holds JSON values by name. A replica has it among the tables of
// store.ts. A plain object whose class is wrapped has only this one.

import type { Paths } from "../common/places";
import type { TraceEvent } from "../common/recorder";
import type { Sql } from "../common/runtime";
import type { Outline } from "../evidence/outline";
import type { Receipt } from "../evidence/receipts";
import type { Dispute, Vote } from "../replica/audit";
import type { Absent } from "../replica/cleanup";

/** A summary of the state at one slot. */
export interface Check {
  slot: number;
  /** The version that was in effect, and that of the class which made the check. */
  version: number;
  classVersion: number;
  failures: number;
  /** It is missing if the class cannot save the state in the form of `version`. */
  digest: string | undefined;
  /** It is null if the state has too many different properties. Package 0.12 stores none. */
  outline?: Outline | null;
  /** The class saved the state in the snapshot in another form. */
  extended?: boolean | undefined;
  /** The fields that the class did not save, and that the digest therefore does not cover. */
  omitted?: string[];
}

interface Values {
  /** The format of the storage. Format 1 has no versions, moves, recovery or destruction. */
  version: number;
  disk: string;
  /** The disks of the initial voters. */
  founders: string[];
  /** The snapshot's slot, and the index of the first log record that is still needed. */
  snapshot: { slot: number; first: number };
  fence: number;
  paths: Paths;
  /** The location hints that the callers give. */
  locations: string[];
  /** All three replicas have been seen to understand the seeds in entries. */
  usesSeeds: boolean;
  check: Check | null;
  /** The newest receipt of each replica, by node. */
  receipts: (Receipt | null)[];
  outvoted: Vote | null;
  /** The number of commands that had failed up to a slot. */
  failures: { slot: number; count: number };
  /** The peers whose state differs from this replica's, by node. */
  disputes: Record<number, Dispute>;
  /** The time of the alarm, and the query from which the object then learns its address. */
  alarm: { time: number; query: string } | null;
  /** The plain objects of the group have recorded that it owns them. */
  isOwnerRecorded: boolean;
  absent: Absent | null;
  trace: TraceEvent[];
  /** A mistake of a class from `replicate`, and the Worker version that made it. */
  lateUse: { build: string; problem: string };
  /** Such a class has written outside a call, and the log may not have that write yet. */
  hasUnloggedWrite: boolean;
  /** The peers that were last seen running package 0.14; see ../../object/rise.ts. */
  outdatedPeers: number[];
  /** The replica has stopped for a recovery, after which it will have this disk ID. */
  frozen: string;
  /** The last slot that the replica knew to be chosen when it stopped. */
  chosen: number;
  /** The disks whose data was superseded by the recovery that created this cluster. */
  replaced: string[];
  destroyed: boolean;

  // Only a plain object has the rest. See ../../object/plain.ts.

  /** The group that has taken the object's place, and the alarm and the data at that time. */
  successor: { owner: string; alarm: number | null; fingerprint: string; wasSource: boolean };
  /** The group that has handed its state back, or "", and the Worker version until a new import begins. */
  movedOut: { cluster: string; build?: string };
  hasHeldReplica: true;
  /** An alarm of the unwrapped class that has come due, and the time at which it will ring again. */
  keptAlarm: { dueAt: number; setFor: number };
  /** The time of such an alarm that no longer rings. */
  missedAlarm: number;
}

const PLAIN_FACTS = [
  "successor",
  "movedOut",
  "hasHeldReplica",
  "keptAlarm",
  "missedAlarm",
] as const;

export class Facts {
  constructor(protected sql: Sql) {
    sql.exec(
      "CREATE TABLE IF NOT EXISTS synod_facts (name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID",
    );
  }

  get<Name extends keyof Values>(name: Name): Values[Name] | undefined {
    const [row] = this.sql.exec("SELECT value FROM synod_facts WHERE name = ?", name).toArray();
    return row && JSON.parse(row.value as string);
  }

  set<Name extends keyof Values>(name: Name, value: Values[Name]): Values[Name] {
    this.sql.exec("REPLACE INTO synod_facts VALUES (?, ?)", name, JSON.stringify(value));
    return value;
  }

  /** Deletes a replica's facts. The object may also be the plain object of another group. */
  protected deleteFacts(): void {
    if (this.get("founders")) this.set("hasHeldReplica", true);
    const kept = PLAIN_FACTS.map((name) => [name, this.get(name)] as const);
    this.sql.exec("DELETE FROM synod_facts");
    for (const [name, value] of kept) if (value !== undefined) this.set(name, value);
  }

  delete(name: keyof Values): void {
    this.sql.exec("DELETE FROM synod_facts WHERE name = ?", name);
  }
}
