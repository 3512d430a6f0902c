// The export of @synodlab/synod/sqlite. SQLite starts only when it is first used.

import { reason } from "../error";
import { Pages } from "../object/pages";
import type { Sqlite } from "../object/sql";
import { Database } from "./database";
import type { Programs } from "./engine";
import { Host } from "./host";
import { copyTables, replaceTables, withPages } from "./move";

function findDamage(host: Host, pages: Pages): string[] {
  try {
    const findings = withPages(host, pages, (exec) => [...exec("PRAGMA integrity_check")]);
    return findings.map(String).filter((finding) => finding !== "ok");
  } catch (error) {
    return [reason(error)];
  }
}

export function createSqlite(programs: Programs): Sqlite {
  const host = new Host(programs);
  return {
    get heapBytes() {
      return host.heapBytes;
    },
    createDatabase: (pages) => new Database(host, pages),
    copyTables: (source) => copyTables(host, source),
    replaceTables: (target, pages, finish) =>
      replaceTables(host, target, new Pages(pages), finish),
    findDamage: (pages) => findDamage(host, pages),
  };
}
