// Locates the files of this version of the page, and registers the service worker for offline use.

import { fetchCompressed } from "./load";

/** The parts of a page that was saved as one file, which take the place of a server. */
export interface Standalone {
  /** The files by name, as the document holds them. */
  files: Map<string, string>;
  open(name: string): Response;
  startWorker(): Worker;
}

export let standalone: Standalone | undefined;

export function setStandalone(parts: Standalone): void {
  standalone = parts;
}

const workers = serviceWorkers();

/** Returns the service worker API. It is undefined over plain HTTP, except on localhost. */
function serviceWorkers(): ServiceWorkerContainer | undefined {
  try {
    return navigator.serviceWorker;
  } catch {
    return undefined; // a sandboxed frame may not even read the property
  }
}

const script = document.querySelector<HTMLScriptElement>("script[src]")?.src ?? document.baseURI;

/** Returns the URL of one of the page's files, with the same version query as the main script. */
export function fileURL(name: string): string {
  return new URL(name + new URL(script).search, document.baseURI).href;
}

/** Fetches one of the page's files. */
export async function fetchFile(name: string): Promise<Response> {
  return standalone?.open(name) ?? fetchCompressed(fileURL(name), fetch, isUncompressed());
}

/**
 * Returns this page's address with another fragment. In a frame that was filled with `srcdoc`, a
 * fragment alone would refer to the surrounding page.
 */
export function addressOf(fragment: string): string {
  return location.href.split("#")[0] + fragment;
}

/** Whether the server sent the page's script uncompressed, and so probably compresses nothing. */
export function isUncompressed(): boolean {
  if (workers?.controller) return false;
  const [sent] = performance.getEntriesByName(script) as PerformanceResourceTiming[];
  return !!sent?.encodedBodySize && sent.encodedBodySize === sent.decodedBodySize;
}

let policy: { createScriptURL(url: string): unknown } | undefined;

/** Wraps the URL of one of the page's scripts as the Trusted Types policy requires. */
export function trusted(address: string): string {
  const types = (globalThis as { trustedTypes?: TrustedTypes }).trustedTypes;
  policy ??= types?.createPolicy("synod", { createScriptURL: (url) => url });
  return (policy ? policy.createScriptURL(address) : address) as string;
}

interface TrustedTypes {
  createPolicy(
    name: string,
    rules: { createScriptURL(url: string): string },
  ): { createScriptURL(url: string): unknown };
}

/** Calls `notify` when the service worker has installed a newer version of the page. */
export function onNewerVersion(notify: () => void): void {
  if (workers?.controller) workers.addEventListener("controllerchange", notify);
}

/**
 * Registers the service worker that caches a static site for offline use. A page served by a node
 * has no manifest and is not cached, so it always matches the node's binary.
 */
export async function cacheSite(): Promise<void> {
  if (!workers || !document.querySelector("link[rel=manifest]")) return;
  await workers.register(trusted(new URL("offline.js", document.baseURI).href));
}
