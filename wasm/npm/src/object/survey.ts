// Reads and changes the storage of a plain object, for plain.ts. The notes are in the table synod_facts.

import { decode } from "../group/common/codec";
import { type Contents, isEmpty } from "../group/common/plain";
import type { ObjectState } from "../group/common/runtime";
import { Facts } from "../group/machine/facts";
import { backUp } from "./backup";
import { type Datum, fingerprintOf, PARTIAL } from "./fingerprint";
import type { Saved } from "./format";
import { ADD_SQLITE, type Sqlite } from "./sql";
import { copyTables, holdsData, listTables } from "./tables";

/** Without these notes, the object is like one whose class has only just been wrapped. */
const GROUP_TRACES = ["successor", "keptAlarm", "missedAlarm", "hasHeldReplica"] as const;

export type Storage = ObjectState["storage"] & {
  kv: {
    list(options?: { limit: number }): Iterable<[string, unknown]>;
    get(key: string): unknown;
    put(key: string, value: unknown): void;
    delete(key: string): boolean;
  };
  sync(): Promise<void>;
  transactionSync(work: () => void): void;
  getAlarm(): Promise<number | null>;
};

function quote(table: string): string {
  return `"${table.replaceAll('"', '""')}"`;
}

/** Lists the class's keys, and then the rows of its tables. */
export function* listData(storage: Storage): Iterable<Datum> {
  yield* storage.kv.list();
  for (const table of listTables(storage.sql)) {
    if (!holdsData(table)) continue;
    const rows = storage.sql.exec(`SELECT * FROM ${quote(table)}`) as unknown as Iterable<object>;
    for (const row of rows) yield [table, Object.values(row), true];
  }
}

/**
 * Lists the keys, and throws if the list misnames one. The runtime stores a key with a lone surrogate,
 * but lists it with replacement characters, under which the class would never look for it.
 */
function* listExactKeys({ kv }: Storage): Iterable<[string, unknown]> {
  const suspects = new Set<string>();
  for (const [key, value] of kv.list()) {
    if (key.includes("\uFFFD")) {
      const isMisnamed = suspects.has(key) || (value !== undefined && kv.get(key) === undefined);
      if (isMisnamed)
        throw new Error("it has a key with a lone surrogate, which needs toWellFormed()");
      suspects.add(key);
    }
    yield [key, value];
  }
}

/** The state that a group hands back to its plain object. */
export interface Returned extends Pick<Saved, "keys" | "values" | "alarm"> {
  pages: string[] | undefined;
  /** Identifies the group among all that have had its name. */
  cluster: string;
}

/** The object's storage at one moment. */
export class Survey {
  private tables: string[];
  /** Reading must not create the table. */
  private facts: Facts | undefined;

  private constructor(
    private storage: Storage,
    private setFor: number | null,
  ) {
    this.tables = listTables(storage.sql);
    if (this.tables.includes("synod_facts")) this.facts = new Facts(storage.sql);
    if (this.isAlarmTaken) this.setFor = null;
  }

  static async of(storage: Storage): Promise<Survey> {
    // The runtime hides an alarm that it is about to run. One task later, it has been set again.
    if ((await storage.getAlarm()) === null) await new Promise((resume) => setTimeout(resume, 0));
    return new Survey(storage, await storage.getAlarm());
  }

  get contents(): Contents {
    const { sql, kv } = this.storage;
    const hasRows = (table: string) =>
      sql.exec(`SELECT 1 FROM ${quote(table)} LIMIT 1`).toArray().length > 0;
    return {
      hasKeys: [...kv.list({ limit: 1 })].length > 0,
      hasTables: this.tables.some((table) => holdsData(table) && hasRows(table)),
      alarm: this.alarm,
      owner: this.facts?.get("successor")?.owner,
    };
  }

  get hasSchema(): boolean {
    return this.tables.some(holdsData);
  }

  /** Whether the class has had data in this object, rather than in the other one of its group. */
  get wasSource(): boolean {
    return this.facts?.get("successor")?.wasSource === true || this.movedOut !== undefined;
  }

  get movedOut(): { cluster: string; build?: string } | undefined {
    return this.facts?.get("movedOut");
  }

  /** Whether the class has changed its data or its alarm since a group took the object's place. */
  get hasChanged(): boolean {
    const successor = this.facts?.get("successor");
    // The class's deleteAll() has also deleted the note.
    if (!successor) return true;

    const hasOtherAlarm = this.setFor !== null && this.setFor !== successor.alarm;
    const hasLostAlarm = successor.alarm !== null && this.alarm === null;
    if (hasOtherAlarm || hasLostAlarm) return true;
    return fingerprintOf(listData(this.storage)) !== successor.fingerprint;
  }

  /**
   * Whether the class uses this object. Its data says nothing if the object has held a replica, whose
   * alarm may have run the unwrapped class.
   */
  get isInUse(): boolean {
    return !isEmpty(this.contents) && !this.facts?.get("hasHeldReplica");
  }

  /** The time for which the class has set its alarm. */
  private get alarm(): number | null {
    return this.keptSince ?? this.setFor ?? this.facts?.get("missedAlarm") ?? null;
  }

  /** After a rollback, the class may have run the kept alarm, and may have set another. */
  private get keptSince(): number | undefined {
    const kept = this.facts?.get("keptAlarm");
    return this.isAlarmTaken || kept?.setFor === this.setFor ? kept?.dueAt : undefined;
  }

  /** The object may also hold a replica of another group, which has replaced the alarm with its own. */
  private get isAlarmTaken(): boolean {
    return this.facts?.get("alarm") !== undefined;
  }

  backUp(sqlite: Sqlite | undefined): string {
    const { contents } = this;
    const pages = copyTables(this.storage.sql, contents.hasTables, sqlite);
    const backup = backUp(listExactKeys(this.storage), contents.alarm, pages);

    // This import has the state that was moved out, unlike one that was already in flight then.
    const { movedOut } = this;
    if (movedOut) this.facts!.set("movedOut", { cluster: movedOut.cluster });
    return backup;
  }

  /** An alarm that is not due yet stays set, so that a rollback still has it. */
  handOver(owner: string): void {
    const { storage, keptSince } = this;
    this.facts ??= new Facts(storage.sql);
    const fingerprint = fingerprintOf(listData(storage));
    const wasSource = this.wasSource || !isEmpty(this.contents);
    this.facts.set("successor", { owner, alarm: this.setFor, fingerprint, wasSource });
    if (this.movedOut) this.facts.delete("movedOut");
    if (keptSince === undefined) return;

    if (!this.isAlarmTaken) storage.deleteAlarm();
    this.facts.delete("keptAlarm");
    // A repeated import must find the same alarm.
    this.facts.set("missedAlarm", keptSince);
  }

  async erase(owner: string): Promise<void> {
    const { storage, facts, wasSource } = this;
    if (facts?.get("founders")) {
      // The object also holds a replica of another group, whose tables must stay.
      for (const [key] of [...storage.kv.list()]) storage.kv.delete(key);
      for (const table of this.tables)
        if (holdsData(table)) storage.sql.exec(`DELETE FROM ${quote(table)}`);
      facts.delete("keptAlarm");
      facts.delete("missedAlarm");
      facts.delete("movedOut");
      if (!this.isAlarmTaken) storage.deleteAlarm();
    } else {
      // Before compatibility date 2026-02-24, deleteAll() leaves the alarm.
      storage.deleteAlarm();
      await storage.deleteAll();
    }
    const successor = { owner, alarm: null, fingerprint: fingerprintOf([]), wasSource };
    new Facts(storage.sql).set("successor", successor);
  }

  /** Replaces the class's data with a group's state, or else throws and changes nothing. */
  async receive(state: Returned, build: string, sqlite: Sqlite | undefined): Promise<void> {
    const { storage } = this;
    if (this.facts?.get("founders"))
      throw new Error(
        "it holds a replica of another group, so move the group NAME out before NAME/0, NAME/1 and NAME/2",
      );
    if (this.facts?.get("successor")?.fingerprint.startsWith(PARTIAL))
      throw new Error(
        "it has more old data than a group can import; to delete that, call erasePlainObject() first",
      );
    if (!sqlite && (state.pages || this.contents.hasTables))
      throw new Error(`it needs SQLite for its tables, so ${ADD_SQLITE}`);

    const replaceRest = () => {
      for (const [key] of [...storage.kv.list()]) storage.kv.delete(key);
      for (const [i, key] of state.keys.entries()) storage.kv.put(key, decode(state.values[i]!));

      const facts = new Facts(storage.sql);
      for (const name of GROUP_TRACES) facts.delete(name);
      facts.set("movedOut", { cluster: state.cluster, build });

      if (state.alarm) storage.setAlarm(state.alarm.at);
      else storage.deleteAlarm();
    };
    if (sqlite) await sqlite.replaceTables(storage, state.pages, replaceRest);
    else storage.transactionSync(replaceRest);
  }

  close(build: string): void {
    const facts = new Facts(this.storage.sql);
    facts.set("movedOut", { cluster: facts.get("movedOut")?.cluster ?? "", build });
  }

  async release(): Promise<void> {
    const { facts, tables } = this;
    facts?.delete("successor");
    // The group has run or canceled that alarm, so a later import must not bring it back.
    facts?.delete("missedAlarm");

    const hasOnlyNotes = tables.every((table) => !holdsData(table)) && !facts?.get("disk");
    // Cloudflare bills an object until all of its storage is deleted.
    if (hasOnlyNotes && isEmpty(this.contents)) await this.storage.deleteAll();
  }
}
