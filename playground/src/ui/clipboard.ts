// Copies links to the clipboard, and explains who can open them.

import type { Session } from "../state/session";
import type { Offer, Store } from "../state/store";
import type { Address } from "../state/url-state";
import { download } from "./download";

/** Some chat apps truncate a link that is longer than this. */
const LONG_LINK = 8000;

/** How long the toast about a copied link stays on screen. */
const NOTICE_MS = 8000;

/**
 * Copies the link to the displayed run. For an unchanged library scenario or lesson, it copies the
 * short link, and offers the full link that contains the whole scenario.
 */
export async function copyLink(store: Store, session: Session, address: Address): Promise<void> {
  const { run } = store;
  const current = () => store.state.short || address.fragment;
  const update = () => session.runTyped().then(() => address.write());
  try {
    const outdated = run.state.source === "text" && (session.isTyping || !address.isCurrent);
    await give(outdated ? update().then(current) : current());
  } catch (error) {
    session.toast(`Cannot create a link: ${error instanceof Error ? error.message : error}.`);
  }

  async function give(wanted: string | Promise<string>): Promise<void> {
    const { base } = address;
    const url = typeof wanted === "string" ? base + wanted : wanted.then((f) => base + f);
    const [copied, fragment] = await Promise.all([copy(url), wanted]);
    const { link, short } = store.state;
    const { open, source } = run.state;
    if (!copied)
      return void prompt("Your browser blocked the clipboard. Copy this link:", base + fragment);
    const offers: Offer[] = [];
    if (fragment !== link) offers.push(["Copy the full link", () => void give(link)]);
    if (source === "text" && (fragment.length > LONG_LINK || isLoopback(base)))
      offers.push(["Save the scenario", () => download(session.text, run.state.describe?.title)]);
    const notice = [
      fragment === short ? shortLinkNotice(open) : fullLinkNotice(fragment.length),
      audienceNotice(base),
    ];
    session.toast(notice.join(" ").trimEnd(), NOTICE_MS, offers);
  }
}

function shortLinkNotice(id: string): string {
  return `Link copied. It opens ${id ? `${id} from the library` : "this lesson page"}.`;
}

function fullLinkNotice(length: number): string {
  const notice = `Link copied. It holds the whole run in ${length.toLocaleString("en")} characters.`;
  if (length <= LONG_LINK) return notice;
  return `${notice} Some chat apps truncate links this long, so send the file instead.`;
}

/** Returns a sentence on who can open links that begin with `base`, or "" if none is needed. */
export function audienceNotice(base: string): string {
  if (isLoopback(base))
    return (
      "This page is only on your computer, so a recipient must run “synod play” " +
      "and paste the link into its page."
    );
  return isLoopback(location.href) ? `Others can open it at ${base}` : "";
}

function isLoopback(address: string): boolean {
  return /^(localhost|.*\.localhost|127\.[\d.]+|\[::1\])$/.test(new URL(address).hostname);
}

/**
 * Copies a text, and returns whether the browser allowed it. WebKit allows it only during a click,
 * so pass a text that is not ready yet as a promise, instead of awaiting it.
 */
export async function copy(text: string | Promise<string>): Promise<boolean> {
  if (typeof text !== "string") return (await copyWhenReady(text)) || copy(await text);
  // Pages served over plain http have no clipboard interface.
  if (!navigator.clipboard) return copyViaSelection(text);
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyViaSelection(text);
  }
}

async function copyWhenReady(text: Promise<string>): Promise<boolean> {
  const blob = text.then((ready) => new Blob([ready], { type: "text/plain" }));
  blob.catch(() => undefined); // the caller reports why there is no text
  try {
    await navigator.clipboard.write([new ClipboardItem({ "text/plain": blob })]);
    return true;
  } catch {
    return false;
  }
}

function copyViaSelection(text: string): boolean {
  const before = document.activeElement;
  const field = document.createElement("textarea");
  field.value = text;
  field.className = "hidden";
  document.body.append(field);
  field.select();
  const copied = document.execCommand("copy");
  field.remove();
  if (before instanceof HTMLElement) before.focus();
  return copied;
}
