// The service worker of a static site. It caches each version of the site as a whole, so that the
// page opens immediately and works offline. A page never mixes files of two versions: it names its
// version in every request, and a version stays cached until no tab can need it.
//
// A page served by a node must always match that node's binary. There this script has no list of
// files, and it removes any cache that a static site at the same address has left behind.

import { CACHED_HEADER, fetchCompressed } from "./engine/load";

/** A version of the site, with each file's SHA-256 and whether the file has a compressed copy. */
interface Site {
  version: string;
  files: Record<string, { sum: string; packed: boolean }>;
}

const here = self as unknown as ServiceWorkerGlobalScope & { site?: Site };
const { site } = here;
const root = new URL("./", here.location.href).href;

/** Cache names include the site's root, because other sites on the same origin share the caches. */
const PREFIX = `synod ${root} `;
const INDEX = "index.html";
/** This file is always fetched from the server. The cached copy is used only when offline. */
const LIVE = "cluster.json";

const TYPES: Record<string, string> = {
  css: "text/css; charset=utf-8",
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  json: "application/json",
  png: "image/png",
  svg: "image/svg+xml",
  txt: "text/plain; charset=utf-8",
  wasm: "application/wasm",
};

here.addEventListener("install", (event) => {
  event.waitUntil((site ? cacheVersion(site) : Promise.resolve()).then(() => here.skipWaiting()));
});

here.addEventListener("activate", (event) => {
  event.waitUntil(site ? here.clients.claim() : uninstall());
});

here.addEventListener("fetch", (event) => {
  const { request } = event;
  const { origin, pathname, searchParams } = new URL(request.url);
  const address = origin + pathname;
  const name = address.startsWith(root) ? address.slice(root.length) || INDEX : "";
  if (request.method !== "GET" || !site || !(name in site.files)) return;
  // A kept copy must not pass for the answer of a node that has gone silent.
  if (name === LIVE && request.cache === "no-store") return;
  if (request.mode === "navigate") event.waitUntil(removeOldVersions(site));
  event.respondWith(answer(request, name, searchParams.get("v") ?? site.version));
});

/** Returns the cached file, or else fetches it from the server. */
async function answer(request: Request, name: string, version: string): Promise<Response> {
  // Opening the cache would create it again if it has just been removed.
  const kept = () => caches.match(root + name, { cacheName: PREFIX + version });
  if (name === LIVE) return fetch(request).catch(async () => (await kept()) ?? Response.error());
  return (await kept()) ?? fetch(request);
}

/**
 * Caches all files of a version. If any file on the server is from another version, as during a
 * deployment, it caches none.
 */
async function cacheVersion({ version, files }: Site): Promise<void> {
  const cache = await caches.open(PREFIX + version);
  const script = await fetch(`${root}main.js?v=${version}`);
  const plain = !script.headers.has("Content-Encoding");
  try {
    for (const [name, { sum, packed }] of Object.entries(files)) {
      const known = await caches.match(root + name);
      const same = known?.headers.get(CACHED_HEADER) === sum;
      const address = `${root}${name}?v=${version}`;
      const file = same ? known : await fetchExactly(address, sum, plain && packed);
      await cache.put(root + name, file);
    }
  } catch (error) {
    await caches.delete(PREFIX + version);
    throw error;
  }
}

/** Fetches a file with the given SHA-256, first through the HTTP cache and then bypassing it. */
async function fetchExactly(address: string, sum: string, plain: boolean): Promise<Response> {
  for (const cache of ["default", "reload"] as const) {
    const ask = (a: string, how?: RequestInit) => fetch(a, { ...how, cache });
    const body = await (await fetchCompressed(address, ask, plain)).arrayBuffer();
    if ((await sumOf(body)) !== sum) continue;
    const type = TYPES[address.match(/(\w+)\?/)![1]!] ?? "application/octet-stream";
    return new Response(body, { headers: { "Content-Type": type, [CACHED_HEADER]: sum } });
  }
  throw new Error(`${address} belongs to a different version of the site`);
}

async function sumOf(body: ArrayBuffer): Promise<string> {
  const sum = new Uint8Array(await crypto.subtle.digest("SHA-256", body));
  return Array.from(sum, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/**
 * Removes the cached older versions if no tab is open yet. If the server no longer has this script,
 * the site has been replaced by something else. In that case it removes all caches and the worker.
 */
async function removeOldVersions({ version }: Site): Promise<void> {
  const script = here.location.href;
  const now = await fetch(script, { method: "HEAD", cache: "no-store" }).catch(() => undefined);
  if (now?.status === 404 || now?.status === 410) return uninstall();
  const tabs = await here.clients.matchAll({ includeUncontrolled: true, type: "window" });
  if (!tabs.length) await drop((name) => name !== PREFIX + version);
}

async function drop(which: (name: string) => boolean): Promise<void> {
  const names = await caches.keys();
  await Promise.all(
    names.filter((n) => n.startsWith(PREFIX) && which(n)).map((n) => caches.delete(n)),
  );
}

/** Removes all caches and this worker, and reloads each tab from the server. */
async function uninstall(): Promise<void> {
  await drop(() => true);
  await here.registration.unregister();
  const tabs = await here.clients.matchAll({ type: "window" });
  await Promise.all(tabs.map((tab) => tab.navigate(tab.url).catch(() => null)));
}
