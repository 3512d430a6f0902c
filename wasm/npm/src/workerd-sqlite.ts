// The entry point @synodlab/synod/sqlite for Cloudflare Workers, which must import compiled programs.

import { createSqlite } from "./sqlite/sqlite";
import callbacks from "./sqlite-callbacks.wasm";
import program from "./sqlite3.wasm";

export const sqlite = createSqlite({ sqlite: program, callbacks });
