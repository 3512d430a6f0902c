// Where the page is: its files, all of one version, and what keeps them without a network.

/** Plain http has none of this, but for the device's own addresses. */
const workers = navigator.serviceWorker as ServiceWorkerContainer | undefined;

const script = document.querySelector<HTMLScriptElement>("script[src]")?.src ?? document.baseURI;

/** The address of a file of this page's version, which the index gave to its script. */
export function fileOf(name: string): string {
  return new URL(name + new URL(script).search, document.baseURI).href;
}

/** Whether the server seems to compress nothing, as it sent the page's script. */
export function isPlain(): boolean {
  if (workers?.controller) return false;
  const [sent] = performance.getEntriesByName(script) as PerformanceResourceTiming[];
  return !!sent?.encodedBodySize && sent.encodedBodySize === sent.decodedBodySize;
}

let policy: { createScriptURL(url: string): unknown } | undefined;

/** The address of a script of the page, in the form that its policy asks for. */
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

/** Tells when a newer version of the page was put in the place of the one that is shown. */
export function onNewerVersion(tell: () => void): void {
  if (workers?.controller) workers.addEventListener("controllerchange", tell);
}

/**
 * Has a static site kept on this device. A node's page is always that of its binary: it has no
 * manifest.
 */
export async function keepSite(): Promise<void> {
  if (!workers || !document.querySelector("link[rel=manifest]")) return;
  await workers.register(trusted(new URL("offline.js", document.baseURI).href));
}
