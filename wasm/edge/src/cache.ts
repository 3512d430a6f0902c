// Pictures and pages are made once. Each is a function of this build, the address of the
// playground and its own address, so a hash of these names its content before it is made.

import build from "./version.txt";

export interface Context {
  waitUntil(work: Promise<unknown>): void;
}

const FOR_EVER = "public, max-age=31536000, immutable";
/** For a link that only names a scenario: the next release may have another text under the name. */
const A_DAY = "public, max-age=86400";
const HOLDS_ITS_RUN = /^\/[dr]\/(%23)?[st](=|%3D)/i;

async function digest(parts: string[]): Promise<string> {
  const sum = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(parts.join("\n")));
  return Array.from(new Uint8Array(sum, 0, 16), (b) => b.toString(16).padStart(2, "0")).join("");
}

/** Answers with what the client has, else with what the cache has, else with what `make` makes. */
export async function cached(
  request: Request,
  playground: string,
  context: Context,
  make: () => Promise<Response>,
): Promise<Response> {
  const { origin, pathname } = new URL(request.url);
  const name = await digest([build, playground, origin, pathname]);
  const headers = {
    ETag: `"${name}"`,
    "Cache-Control": HOLDS_ITS_RUN.test(pathname) ? FOR_EVER : A_DAY,
  };
  // It may be a list, and a proxy that compresses puts W/ before a tag.
  if (request.headers.get("If-None-Match")?.includes(headers.ETag))
    return new Response(null, { status: 304, headers });
  const key = `${origin}/cached/${name}`;
  // A cache that fails costs time and no answer. A plain workerd has none at all.
  const kept = await caches.default.match(key).catch(() => undefined);
  if (kept) return new Response(kept.body, kept); // whose headers can be changed
  const made = await make();
  if (made.status !== 200) return made;
  for (const [header, value] of Object.entries(headers)) made.headers.set(header, value);
  context.waitUntil(caches.default.put(key, made.clone()).catch(() => undefined));
  return made;
}
