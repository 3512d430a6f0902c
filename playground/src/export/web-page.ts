// Saves the playground and a link as one HTML file, by filling in the template that
// playground/bundle/standalone.go describes.

import { crc32 } from "../engine/link";
import { base64, packFile } from "../engine/packed-file";
import { fetchFile, standalone } from "../engine/site";
import { isLocal, siteSetting } from "../state/screens";
import type { Timeline } from "../timeline/format";
import { timelineHTML } from "../timeline/view";
import { nameOf, save } from "../ui/download";
import { escapeHTML } from "./formats";

/** The content of a standalone page. Its preview is given as plain text. */
export interface WebPage {
  /** The fragment of the link that the page opens. */
  fragment: string;
  title: string;
  /** It is drawn right below the title. */
  timeline?: Timeline | undefined;
  /** The paragraphs above the picture. Empty ones are left out. */
  explanation: string[];
  picture?: Blob | undefined;
  /** A numbered list below the picture. */
  steps?: string[];
  /** A sentence for the sender, which is not saved. */
  remark?: string;
}

const TEMPLATE = "standalone.txt";
const SLOT = /\{\{([^{}]+)\}\}/;
const MAX_PICTURE_BYTES = 400_000;

/** The template and its files, by their slots, once `keepPageFiles` has fetched them. */
const kept = new Map<string, Uint8Array<ArrayBuffer>>();

/** Fetches all that a saved page needs, so that saving still works after the server has stopped. */
export async function keepPageFiles(): Promise<void> {
  const bytes = await templateFile();
  kept.set(TEMPLATE, bytes);
  const slots = new TextDecoder()
    .decode(bytes)
    .split(SLOT)
    .filter((_, i) => i % 2);
  for (const slot of slots) {
    const [, name, sum] = slot.split(" ");
    if (name && sum && name !== TEMPLATE) kept.set(slot, await fileWithChecksum(name, sum));
  }
}

async function templateFile(): Promise<Uint8Array<ArrayBuffer>> {
  return kept.get(TEMPLATE) ?? (await download(() => fetchFile(TEMPLATE)));
}

/** Saves a page, and returns a sentence that tells the user so. */
export async function saveWebPage(page: WebPage): Promise<string> {
  const template = new TextDecoder().decode(await templateFile());
  const fields = await fieldsOf(page);
  const fill = async (slot: string): Promise<string> =>
    fields[slot] ?? (await embeddedFile(slot, template));
  // Only the template is searched for slots, so a user's text cannot pass for one.
  const parts = template.split(SLOT).map(async (part, i) => (i % 2 ? await fill(part) : part));

  const name = `${nameOf(page.title)}.html`;
  save(new Blob(await Promise.all(parts), { type: "text/html" }), name);
  // A frame cannot find out whether its sandbox has blocked a download.
  if (window.parent !== window)
    return `Saving ${name}. If no download begins, open this page in a tab of its own.`;
  return `Saved ${name}. It opens in a browser, without a network. ${page.remark ?? ""}`;
}

/** Returns the HTML for each slot that does not name a file. */
async function fieldsOf(page: WebPage): Promise<Record<string, string>> {
  const publicURL = siteSetting("public-url");
  const steps = elements("li", page.steps ?? []);
  return {
    "public-url": isLocal(publicURL) ? "" : escapeHTML(publicURL),
    fragment: escapeHTML(page.fragment),
    title: escapeHTML(page.title),
    timeline: page.timeline ? timelineHTML(page.timeline) : "",
    explanation: elements("p", page.explanation),
    picture: await figure(page.picture),
    steps: steps && `<h2>What happens</h2>\n<ol>\n${steps}</ol>`,
  };
}

function elements(tag: string, texts: string[]): string {
  const element = (text: string): string => `<${tag} dir="auto">${escapeHTML(text)}</${tag}>\n`;
  return texts.filter(Boolean).map(element).join("");
}

async function figure(picture: Blob | undefined): Promise<string> {
  if (!picture) return "";
  if (picture.size > MAX_PICTURE_BYTES)
    return "<p>The diagram is too large for this preview.</p>";
  const source = `data:${picture.type};base64,${base64(new Uint8Array(await picture.arrayBuffer()))}`;
  return `<figure tabindex="0"><img alt="The nodes and their messages" src="${source}"></figure>`;
}

async function embeddedFile(slot: string, template: string): Promise<string> {
  const [encoding, name = "", sum = ""] = slot.split(" ");
  if (standalone) return standalone.files.get(name)!;
  if (name === TEMPLATE) return packFile(template);

  const bytes = kept.get(slot) ?? (await fileWithChecksum(name, sum));
  return encoding === "gzip" ? packFile(bytes) : new TextDecoder().decode(bytes);
}

async function fileWithChecksum(name: string, sum: string): Promise<Uint8Array<ArrayBuffer>> {
  // If the site was updated during this visit, the cached files are older than the template.
  for (const request of [() => fetchFile(name), () => fetch(`${name}?v=${sum}`)]) {
    const bytes = await download(request);
    if (crc32(bytes) === sum) return bytes;
  }
  throw new Error(`${name} is from another version of this site. Reload the page, and try again`);
}

async function download(request: () => Promise<Response>): Promise<Uint8Array<ArrayBuffer>> {
  try {
    return new Uint8Array(await (await request()).arrayBuffer());
  } catch {
    throw new Error("a part of the page could not be loaded. Check your connection");
  }
}
