// Moves a class's tables from its plain object into a group, and back.

import type { Sql } from "../group/common/runtime";
import { MAX_STATE_BYTES } from "../object/format";
import { Pages } from "../object/pages";
import type { PlainStorage } from "../object/sql";
import { isForeign } from "../object/tables";
import { Connection, type Value } from "./connection";
import { Copy, type Exec } from "./copy";
import { toBinding } from "./cursor";
import { FullText } from "./fulltext";
import type { Host } from "./host";

function execIn(sql: Sql): Exec {
  return (query, values = []) =>
    (sql.exec(query, ...values) as unknown as { raw(): IterableIterator<Value[]> }).raw();
}

export function withPages<T>(
  host: Host,
  pages: Pages,
  work: (exec: Exec, connection: Connection) => T,
): T {
  const connection = new Connection(host, pages);
  try {
    // The class may have stored rows while these checks were off.
    connection.run(pages, "PRAGMA ignore_check_constraints = ON");
    return work(
      (sql, values = []) => connection.rows(pages, sql, values.map(toBinding)),
      connection,
    );
  } finally {
    connection.close();
  }
}

export function copyTables(host: Host, source: Sql): Pages {
  const pages = new Pages();
  const checkSize = () => {
    if (pages.bytes <= MAX_STATE_BYTES) return;
    throw new RangeError(
      `its tables have more than the ${MAX_STATE_BYTES} bytes that are allowed`,
    );
  };
  withPages(host, pages, (exec) => {
    const target: Exec = (sql, values) => {
      checkSize();
      return exec(sql, values);
    };
    exec("BEGIN").next();
    new Copy(execIn(source), target, isForeign).intoPages();
    exec("COMMIT").next();
  });
  // The indexes may have the terms of rows that were deleted long ago. FTS5 reads the copied index
  // only in a new connection.
  withPages(host, pages, (_, connection) => {
    const fullText = new FullText(connection, pages);
    fullText.purge(() => true);
    fullText.scrub();
  });
  checkSize();
  return pages;
}

export async function replaceTables(
  host: Host,
  storage: PlainStorage,
  pages: Pages,
  finish: () => void,
): Promise<void> {
  const setChecks = (areOn: boolean) =>
    storage.sql.exec(
      `PRAGMA foreign_keys = ${areOn}; PRAGMA ignore_check_constraints = ${!areOn}`,
    );

  // The pragma for foreign keys has no effect while writes are pending.
  await storage.sync();
  setChecks(false);
  try {
    withPages(host, pages, (source) =>
      storage.transactionSync(() => {
        new Copy(source, execIn(storage.sql), isForeign).intoPlainObject();
        finish();
      }),
    );
  } finally {
    await storage.sync();
    setChecks(true);
  }
}
