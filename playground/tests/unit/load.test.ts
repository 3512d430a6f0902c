import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { load } from "../../src/engine/load";

const empty = new Uint8Array([0, 0x61, 0x73, 0x6d, 1, 0, 0, 0]);

/** Returns a fake web server that serves these files and records its requests. */
function server(files: Record<string, Response>) {
  const asked: string[] = [];
  const ask = (address: string) => {
    asked.push(address);
    return Promise.resolve(files[address] ?? new Response("", { status: 404 }));
  };
  return { asked, ask };
}

test("the core is loaded with one request if the server compresses it", async () => {
  const headers = { "Content-Encoding": "br", "Content-Type": "application/wasm" };
  const { asked, ask } = server({ core: new Response(empty, { headers }) });
  assert.ok((await load("core", ask)) instanceof WebAssembly.Module);
  assert.deepEqual(asked, ["core"]);
});

test("the .gz file is fetched from a server that does not compress", async () => {
  const packed = new Response(gzipSync(empty));
  const { ask } = server({ core: new Response("must not be read"), "core.gz": packed });
  assert.ok((await load("core", ask)) instanceof WebAssembly.Module);
});

test("the .gz file is requested first from a server known not to compress", async () => {
  for (const body of [gzipSync(empty), empty]) {
    const { asked, ask } = server({ "core.gz?v=1": new Response(body) });
    assert.ok((await load("core?v=1", ask, true)) instanceof WebAssembly.Module);
    assert.deepEqual(asked, ["core.gz?v=1"]);
  }
  const { asked, ask } = server({ core: new Response(empty) });
  assert.ok((await load("core", ask, true)) instanceof WebAssembly.Module);
  assert.deepEqual(asked, ["core.gz", "core"]);
});

test("the .gz copy of a small file is not requested", async () => {
  const headers = { "Content-Length": "8" };
  const { asked, ask } = server({ core: new Response(empty, { headers }) });
  assert.ok((await load("core", ask)) instanceof WebAssembly.Module);
  assert.deepEqual(asked, ["core"]);
});

test("the core loads even if the server sends the wrong MIME type", async () => {
  const headers = { "Content-Type": "application/octet-stream" };
  const { ask } = server({ core: new Response(empty, { headers }) });
  assert.ok((await load("core", ask)) instanceof WebAssembly.Module);
  await assert.rejects(load("none", ask), /none: 404/);
});
