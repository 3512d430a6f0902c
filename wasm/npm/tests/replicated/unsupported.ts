// Tests that peers and callers with an unsupported package are refused with the upgrade step.

import assert from "node:assert/strict";
import { add, scenario, V1 } from "./fixtures";

const STEP = /older than 0\.13[;,] deploy this package to all objects and callers at once/;

/** Like such a package, it announces no generation when it accepts a connection. */
class Unannounced extends V1 {
  override async fetch(request: Request): Promise<Response> {
    const response = await super.fetch(request);
    response.headers.delete("generation");
    return response;
  }
}

/** Its dials, which come from replica 2, have no generation when they arrive. */
class DialedByUnannounced extends V1 {
  override fetch(request: Request): Promise<Response> {
    const url = new URL(request.url);
    if (url.searchParams.get("from") === "2") url.searchParams.delete("generation");
    return super.fetch(Object.assign(request, { url: url.href }));
  }
}

scenario("an unsupported peer is refused until it is upgraded", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  rig.deploy(DialedByUnannounced, [0, 1]);
  rig.deploy(Unannounced, [2]);
  await rig.group.propose(add("b"));
  await assert.rejects(rig.via(2).read(), { name: "UnavailableError" });
  assert.match(await rig.problems(), /replica [01]: replica 2 runs a package older/);
  assert.match(p.logs.join(), STEP);

  rig.deploy(V1);
  await rig.expect(["a", "b"]);
});

scenario("an unsupported caller is refused, and changes nothing", V1, async (rig, p) => {
  await rig.group.propose(add("a"));
  const stub = p.namespace.get(p.namespace.idFromName("g/0"));
  const body = JSON.stringify({ id: [1, 1], at: Date.now(), command: add("b") });
  for (const path of ["propose", "read"]) {
    const url = `https://replica.invalid/${path}?group=g&to=0`;
    const response = await stub.fetch(url, { method: "POST", body });
    assert.equal(response.status, 503);
    assert.match(await response.text(), STEP);
  }
  await rig.expect(["a"]);
});

scenario("a caller names the upgrade step if no object understands it", V1, async (rig) => {
  rig.deploy(
    class {
      fetch = async () => Response.json({ disk: crypto.randomUUID() });
    },
  );
  await assert.rejects(rig.group.propose(add("a")), { code: "setup", message: STEP });
});
