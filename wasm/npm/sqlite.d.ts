// SQL for a class from `replicate`. Only a Worker that imports this module uploads SQLite. See SQL.md.

declare const BRAND: unique symbol;

export interface Sqlite {
  readonly [BRAND]: true;
}

/**
 * Pass this to `replicate`, as in `replicate(Ledger, { sqlite })`, to give the class
 * `ctx.storage.sql`. The database and the keys of a group may have 10 MiB together.
 */
export const sqlite: Sqlite;
