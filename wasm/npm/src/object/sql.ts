// The contract between `replicate` and ../sqlite, which is a bundle of its own. A Worker that does
// not import that bundle has none of its code, and no SQLite.

import type { Rule } from "../argument";
import type { Sql } from "../group/common/runtime";
import type { DraftPages, Pages } from "./pages";

export const ADD_SQLITE =
  'add `import { sqlite } from "@synodlab/synod/sqlite"`, and write `replicate(YourClass, { sqlite })`';

export const SQLITE: Rule = [
  "the export sqlite of @synodlab/synod/sqlite",
  (v) => typeof Object(v).createDatabase === "function",
];

/** The running call, as a database sees it. */
export interface SqlCall {
  /** Grows whenever the call has waited for something that makes a plain object commit. */
  readonly pauses: number;
  /** Undoes the call, even if the method catches the error. */
  fail(error: unknown): void;
}

/** Ends a transaction of the class. */
export interface Savepoint {
  release(): void;
  rollBack(): void;
}

/** The database of one runner, which its instances use one after the other. */
export interface SqlDatabase {
  /** Returns an instance's `ctx.storage.sql`. `enter` throws unless a call may use the storage. */
  createApi(enter: () => SqlCall): object;
  /** In a plain object, a write to a key begins the transaction that SQL shares. */
  noteKeyWrite(call: SqlCall): void;
  savepoint(call: SqlCall): Savepoint;
  /** Writes the call's changes so far to the pages, unless the class has a transaction open. */
  sync(call: SqlCall): void;
  /** Writes the call's changes to the pages. If this throws, the call must be undone. */
  endCall(): void;
  /** Forgets everything but the pages, and leaves those alone. Open cursors then throw `why`. */
  reset(why?: string): void;
}

export interface PlainStorage {
  sql: Sql;
  sync(): Promise<void>;
  transactionSync(work: () => void): void;
}

export interface Sqlite {
  /** The size of the memory that all databases in the isolate share. */
  readonly heapBytes: number;
  createDatabase(pages: DraftPages): SqlDatabase;
  /** Returns a copy of a plain object's tables. */
  copyTables(source: Sql): Pages;
  /** Replaces a plain object's tables, and runs `finish` in the same transaction. */
  replaceTables(
    target: PlainStorage,
    pages: string[] | undefined,
    finish: () => void,
  ): Promise<void>;
  /** Returns the findings of `PRAGMA integrity_check`. */
  findDamage(pages: Pages): string[];
}
