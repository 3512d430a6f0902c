// Copies tables between a plain object and a group's pages, in either direction. The runtime does
// not reveal its own pages, so a copy goes row by row, through expressions that lose nothing.

import { quote, type Value } from "./connection";

const ROW_ID_NAMES = ["rowid", "_rowid_", "oid"];
/** The runtime allows a statement this many parameters, and a table as many columns. */
const MAX_PARAMETERS = 100;

/** Runs a statement on one side of a copy. Its rows may be read one at a time. */
export type Exec = (sql: string, values?: Value[]) => IterableIterator<Value[]>;

interface SchemaObject {
  type: string;
  name: string;
  sql: string;
  isVirtual: boolean;
}

/**
 * Returns an expression whose value JavaScript receives exactly. An integer becomes a string. A text
 * need not be valid UTF-8, so it becomes bytes, with a first byte that tells it from a blob.
 */
function toExact(column: string): string {
  return `CASE typeof(${column}) WHEN 'integer' THEN CAST(${column} AS TEXT)
    WHEN 'text' THEN CAST('t' || ${column} AS BLOB) WHEN 'blob' THEN CAST('b' || ${column} AS BLOB)
    ELSE ${column} END`;
}

function fromExact(parameter: string): string {
  const bytes = `substr(${parameter}, 2)`;
  return `CASE typeof(${parameter}) WHEN 'text' THEN CAST(${parameter} AS INTEGER)
    WHEN 'blob' THEN iif(substr(${parameter}, 1, 1) = x'74', CAST(${bytes} AS TEXT), ${bytes})
    ELSE ${parameter} END`;
}

function readSchema(exec: Exec, isForeign: (table: string) => boolean): SchemaObject[] {
  const query =
    "SELECT type, name, sql, tbl_name, rootpage FROM sqlite_master WHERE sql NOT NULL";
  return [...exec(`${query} ORDER BY rowid`)]
    .filter(([, , , table]) => !isForeign(String(table)))
    .map(([type, name, sql, , rootPage]) => ({
      type: String(type),
      name: String(name),
      sql: String(sql),
      isVirtual: type === "table" && !rootPage,
    }));
}

function isInternal({ name }: SchemaObject): boolean {
  return name.startsWith("sqlite_");
}

function moduleOf({ sql }: SchemaObject): string | undefined {
  return /\bUSING\s*\W?(fts5vocab|fts5|rtree)/i.exec(sql)?.[1]?.toLowerCase();
}

export class Copy {
  private schema: SchemaObject[];
  private maxParameters = Number.POSITIVE_INFINITY;

  constructor(
    private source: Exec,
    private target: Exec,
    private isForeign: (table: string) => boolean,
  ) {
    this.schema = readSchema(source, isForeign);
  }

  /** Copies into new pages. The tables that hold a virtual table's data are copied as they are. */
  intoPages(): void {
    this.createTables();
    this.copyTables(({ isVirtual }) => !isVirtual);
    this.createOthers();
  }

  /** Replaces a plain object's tables. Only a virtual table itself may write its data there. */
  intoPlainObject(): void {
    this.maxParameters = MAX_PARAMETERS;
    const old = readSchema(this.target, this.isForeign).filter((table) => !isInternal(table));
    // A virtual table drops the tables that hold its data, so it goes first.
    for (const { type, name } of [...old.filter(({ isVirtual }) => isVirtual), ...old])
      this.run(`DROP ${type} IF EXISTS ${quote(name)}`);

    this.createTables();
    this.copyTables(({ name, isVirtual }) => !isVirtual && this.describe(name)?.[2] !== "shadow");
    for (const { name } of this.virtualTables("rtree")) this.copyRows(name, false);
    this.createOthers();
    // An index may take its content from a view.
    for (const table of this.virtualTables("fts5")) this.copyFullText(table);
  }

  private virtualTables(module: string): SchemaObject[] {
    return this.schema.filter((table) => table.isVirtual && moduleOf(table) === module);
  }

  private createTables(): void {
    const tables = this.schema.filter(({ type }) => type === "table");
    // A virtual table creates the tables that hold its data.
    for (const table of tables)
      if (!isInternal(table) && !this.describe(table.name)) this.run(table.sql);
    if (tables.some(({ name }) => name === "sqlite_stat1")) this.run("ANALYZE sqlite_master");
  }

  /** A trigger must not run for the copied rows, and an index is smaller if it comes after them. */
  private createOthers(): void {
    for (const { type, sql } of this.schema) if (type !== "table") this.run(sql);
  }

  private copyTables(isWanted: (table: SchemaObject) => boolean): void {
    const tables = this.schema.filter(
      (table) => table.type === "table" && this.describe(table.name) && isWanted(table),
    );
    // Inserting a row changes sqlite_sequence, so SQLite's own tables come last.
    tables.sort((a, b) => Number(isInternal(a)) - Number(isInternal(b)));
    for (const { name } of tables) this.copyRows(name, this.describe(name)![4] === 0);
  }

  private copyFullText({ name, sql }: SchemaObject): void {
    const table = quote(name);
    const settings = `SELECT k, v FROM ${quote(`${name}_config`)} WHERE k NOT IN ('version', 'secure-delete')`;
    for (const [key, value] of [...this.source(settings)]) {
      const parameter = typeof value === "number" ? "CAST(? AS INTEGER)" : "?";
      this.run(`INSERT INTO ${table} (${table}, rank) VALUES (?, ${parameter})`, [key!, value!]);
    }

    if (/\bcontent\s*=\s*(''|""|[,)])/i.test(sql))
      throw new Error(
        `the full-text table ${name} has no content, so it cannot be copied; drop it first`,
      );
    if (this.describe(`${name}_content`)?.[2] === "shadow" && !/\bcontent\s*=/i.test(sql))
      this.copyRows(name, true);
    else this.rebuild(name);
  }

  /** An index may cover other rows or texts than its content table has, which no copy can repeat. */
  private rebuild(name: string): void {
    const table = quote(name);
    try {
      this.source(`INSERT INTO ${table} (${table}, rank) VALUES ('integrity-check', 1)`).next();
    } catch (cause) {
      throw new Error(
        `the full-text table ${name} does not match its content table, so it cannot be copied; ` +
          "run its command 'rebuild' in the group, or drop it there and fill it again in the plain object",
        { cause },
      );
    }
    this.run(`INSERT INTO ${table} (${table}) VALUES ('rebuild')`);
  }

  private copyRows(name: string, hasRowId: boolean): void {
    const table = quote(name);
    const columns = this.run(`PRAGMA table_xinfo(${table})`);
    // This leaves out generated columns, and the hidden ones of a virtual table.
    const stored = columns.filter((info) => info[6] === 0).map((info) => quote(String(info[1])));
    const isFree = (id: string) => !columns.some((info) => String(info[1]).toLowerCase() === id);
    const rowId = hasRowId ? ROW_ID_NAMES.find(isFree) : undefined;

    const order = rowId ? `ORDER BY ${rowId}` : "";
    const select = (list: string[]) =>
      this.source(`SELECT ${list.map(toExact)} FROM ${table} ${order}`);
    // The row IDs have their own query, because a table may have as many columns as a query.
    const ids = rowId && select([rowId]);
    const all = rowId ? [...stored, rowId] : stored;
    const values = all.map((_, i) => fromExact(`?${i + 1}`));
    const insertOf = (list: string[]) => `INSERT INTO ${table} (${all}) VALUES (${list})`;
    const insert = insertOf(values);

    this.run(`DELETE FROM ${table}`);
    for (const row of select(stored)) {
      const id: Value[] = ids ? ids.next().value : [];
      // The widest table leaves no parameter for its row ID, which is a string of digits.
      if (all.length > this.maxParameters)
        this.run(insertOf([...values.slice(0, -1), `${id}`]), row);
      else this.run(insert, [...row, ...id]);
    }
    // An unfinished cursor would lock the table.
    if (ids) ids.next();
  }

  /** Returns the target's row of `PRAGMA table_list`, if it has the table. */
  private describe(table: string): Value[] | undefined {
    return this.run(`PRAGMA main.table_list(${quote(table)})`)[0];
  }

  private run(sql: string, values?: Value[]): Value[][] {
    return [...this.target(sql, values)];
  }
}
