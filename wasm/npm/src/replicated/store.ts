// What a replica keeps in its object's SQLite database.
//
//   synod_facts     JSON by name: version (1), disk, founders, snapshot, fence
//   synod_log       records, packed, by the index of the last one
//   synod_snapshot  pieces of the packed checkpoint and state
//
// The runtime commits all writes of one synchronous run together, and holds back whatever the
// object sends afterwards until they are durable. So a record counts as persisted as soon as it is
// written.

import type * as api from "@synodlab/synod";
import { join, pack, unpack } from "./parts";
import type { Sql } from "./runtime";

/** A row may have 2 MB. */
export const PIECE_BYTES = 512 << 10;

interface Facts {
  version: number;
  disk: string;
  founders: string[];
  /** The slot of the snapshot, and the first record that is needed beside it. */
  snapshot: { slot: number; first: number };
  fence: number;
}

export class Store {
  /** Names this storage. It is lost with it, so an object that was wiped does not vote again. */
  readonly disk: string;

  constructor(private sql: Sql) {
    sql.exec(`
      CREATE TABLE IF NOT EXISTS synod_facts (name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS synod_log (last INTEGER PRIMARY KEY, bytes BLOB);
      CREATE TABLE IF NOT EXISTS synod_snapshot (piece INTEGER PRIMARY KEY, bytes BLOB)`);
    if ((this.get("version") ?? this.set("version", 1)) !== 1)
      throw new Error("a newer version of the package wrote this object's storage");
    this.disk = this.get("disk") ?? this.set("disk", crypto.randomUUID());
  }

  get<Name extends keyof Facts>(name: Name): Facts[Name] | undefined {
    const [row] = this.sql.exec("SELECT value FROM synod_facts WHERE name = ?", name).toArray();
    return row && JSON.parse(row.value as string);
  }

  set<Name extends keyof Facts>(name: Name, value: Facts[Name]): Facts[Name] {
    this.sql.exec("REPLACE INTO synod_facts VALUES (?, ?)", name, JSON.stringify(value));
    return value;
  }

  /**
   * Keeps what is sent next from leaving unless this is still the only instance of its object. One
   * that was replaced finds that out only by using its storage, and must not confirm a read.
   */
  fence(): void {
    this.set("fence", Math.random());
  }

  /** Writes records into as few rows as possible, since rows are what is billed. */
  append(records: api.LogRecord[]): void {
    let row: Uint8Array[] = [];
    let size = 0;
    for (const record of records) {
      row.push(record.bytes);
      size += record.bytes.length;
      if (size < PIECE_BYTES && record !== records.at(-1)) continue;
      this.sql.exec("INSERT INTO synod_log VALUES (?, ?)", record.index, pack(row));
      [row, size] = [[], 0];
    }
  }

  records(): api.LogRecord[] {
    const first = this.get("snapshot")?.first ?? 1;
    const rows = this.sql.exec("SELECT last, bytes FROM synod_log ORDER BY last").toArray();
    return rows
      .flatMap(({ last, bytes }) =>
        unpack(new Uint8Array(bytes as ArrayBuffer)).map((bytes, i, all) => ({
          index: (last as number) - all.length + 1 + i,
          bytes,
        })),
      )
      .filter((record) => record.index >= first);
  }

  /** Replaces the snapshot, and deletes the records before `first`. */
  saveSnapshot(slot: number, first: number, bytes: Uint8Array): void {
    this.sql.exec("DELETE FROM synod_snapshot");
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.slice(at, at + PIECE_BYTES);
      this.sql.exec("INSERT INTO synod_snapshot VALUES (?, ?)", at, piece);
    }
    this.sql.exec("DELETE FROM synod_log WHERE last < ?", first);
    this.set("snapshot", { slot, first });
  }

  snapshot(): { slot: number; bytes: Uint8Array } | undefined {
    const slot = this.get("snapshot")?.slot;
    if (slot === undefined) return undefined;
    const rows = this.sql.exec("SELECT bytes FROM synod_snapshot ORDER BY piece").toArray();
    return { slot, bytes: join(rows.map((row) => new Uint8Array(row.bytes as ArrayBuffer))) };
  }
}
