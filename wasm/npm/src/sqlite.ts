// The entry point @synodlab/synod/sqlite for Node, where the test kit runs.

import { readFileSync } from "node:fs";
import { createSqlite } from "./sqlite/sqlite";

function compile(name: string): WebAssembly.Module {
  return new WebAssembly.Module(readFileSync(new URL(name, import.meta.url)));
}

export const sqlite = createSqlite({
  sqlite: compile("./sqlite3.wasm"),
  callbacks: compile("./sqlite-callbacks.wasm"),
});
