// Tests the `fetch` of a stub. The differential test compares its requests and responses.

import assert from "node:assert/strict";
import { replicate } from "@synodlab/synod";
import { scenario } from "../replicated/fixtures";
import { client, Store } from "./fixtures";

const ORIGIN = "https://object";

class Site extends Store {
  async fetch(request: Request): Promise<Response> {
    const { pathname } = new URL(request.url);
    const text = `${this.add()} ${await request.text()}`;
    if (pathname === "/moved") return Response.redirect(ORIGIN);
    if (pathname === "/socket") Reflect.construct(Reflect.get(globalThis, "WebSocketPair"), []);
    const headers = pathname === "/zipped" ? { "Content-Encoding": "gzip" } : {};
    return new Response(text, { headers });
  }
}
const SITE = replicate(Site);

/** Returns the options of a request whose body ends when `ready` does. */
function upload(ready: Promise<unknown>): RequestInit {
  const body = new ReadableStream({ pull: (stream) => ready.then(() => stream.close()) });
  return { method: "POST", body, duplex: "half" } as RequestInit;
}

scenario("a request keeps its place while its body is read", SITE, async (_, p) => {
  const site = client<Site>(p);
  await site.total();
  const [, count] = await Promise.all([site.fetch(ORIGIN, upload(p.sleep(300))), site.add()]);
  assert.equal(count, 2);
});

scenario("a slow or failed upload does not hold up later calls", SITE, async (_, p) => {
  const site = client<Site>(p, { timeoutMs: 3000 });
  const slow = site.fetch(ORIGIN, upload(p.sleep(5000)));
  const failed = assert.rejects(
    site.fetch(ORIGIN, upload(Promise.reject(new Error("cut")))),
    /cut/,
  );
  assert.equal(await site.add(), 1);
  await Promise.all([slow, failed]);
  assert.equal(await site.total(), 2);
});

scenario("a request can be aborted", SITE, async (_, p) => {
  const site = client<Site>(p);
  await assert.rejects(site.fetch(ORIGIN, { signal: AbortSignal.abort("early") }), /early/);
  assert.equal(await site.total(), 0);

  const controller = new AbortController();
  const response = site.fetch(ORIGIN, { signal: controller.signal });
  controller.abort("late");
  await assert.rejects(response, /late/);
});

scenario("a response that cannot be passed on names the remedy", SITE, async (_, p) => {
  const site = client<Site>(p);
  await assert.rejects(site.fetch(`${ORIGIN}/moved`), /pass { redirect: "manual" }/);
  await assert.rejects(site.fetch(`${ORIGIN}/zipped`), /Content-Encoding: let the Worker/);
  await assert.rejects(site.fetch(`${ORIGIN}/socket`), /WebSocketPair: .* listen\(\)/);
  assert.equal(await site.total(), 0);
  assert.equal((await site.fetch(`${ORIGIN}/moved`, { redirect: "manual" })).status, 302);
});
