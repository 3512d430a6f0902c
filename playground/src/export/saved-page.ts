// Reads the link back from a page that was saved as one file. The file is only searched as text, so
// none of its scripts run. The command does the same in native/internal/webpage/read.go, and both
// are tested with that package's test data.

import { withChecksum } from "../engine/link";
import { decodeFile } from "../ui/text-file";

/** The link is in the file's first lines, and has at most 512 KiB, or twice that in UTF-16. */
const HEAD_BYTES = 2 << 20;
/**
 * Matches the next comment, or the next tag with its name and attributes. The page's security
 * policy forbids the browser's own parser.
 */
const MARKUP = /<!--.*?(?:-->|$)|<\?[^>]*>?|<(!doctype|[a-z][a-z\d]*)(?=[\s/>])([^>]*)(>?)/gis;
const ATTRIBUTE = /([^\s=/]+)(?:\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S*)))?/g;
/** The elements whose content is text, even if it looks like a tag. */
const RAW_TEXT = /^(script|style|title|textarea|noscript|iframe|noembed|noframes|xmp)$/;
/** The tags with which a whole document begins. */
const DOCUMENT_TAG = /^(!doctype|html|head|meta|title|body)$/i;
const FULL_LINK = /^#[slt]=/;

/**
 * Returns the fragment of the link in a saved page, or undefined if the file is not a web page.
 * Throws an Error with the reason for any other web page.
 */
export async function savedLink(file: Blob): Promise<string | undefined> {
  // No byte is refused, because only the file's ASCII characters matter.
  return savedLinkIn(await decodeFile(file.slice(0, HEAD_BYTES)));
}

/** Does the same as `savedLink` for the text at the start of a file. */
export function savedLinkIn(text: string): string | undefined {
  const tag = firstTag(text);
  if (!tag) return undefined;

  // An editor or a mail program may have wrapped the long line.
  const fragment = fragmentAttribute(text)?.replace(/\s/g, "");
  // Markdown may begin with a tag such as <details>.
  if (fragment === undefined && !DOCUMENT_TAG.test(tag)) return undefined;
  if (fragment === "") throw new Error("it holds only the playground's start page, and no run");
  if (!fragment?.startsWith("#"))
    throw new Error("it is a web page without a saved run; choose one from “Save as a web page”");
  // The page would replace the current run before it found out that the link is damaged.
  if (FULL_LINK.test(fragment) && !hasValidChecksum(fragment))
    throw new Error("the run in it is damaged; ask for the file again");
  return fragment;
}

/** Names the tag that begins a text, after any comments. A link in angle brackets is no tag. */
function firstTag(text: string): string | undefined {
  let end = 0;
  for (const match of text.matchAll(MARKUP)) {
    if (text.slice(end, match.index).trim()) return undefined;
    if (match[1]) return match[1];
    end = match.index + match[0].length;
  }
  return undefined;
}

/** Returns the content of the first `meta` element named "fragment" before the body. */
function fragmentAttribute(text: string): string | undefined {
  const markup = new RegExp(MARKUP);
  for (let match = markup.exec(text); match; match = markup.exec(text)) {
    const [, spelling = "", attributes = "", closed] = match;
    const tag = spelling.toLowerCase();
    if (tag === "body") break;
    if (tag === "meta" && closed && attribute(attributes, "name") === "fragment")
      return attribute(attributes, "content")?.replace(/&(amp|#0*38|#x0*26);/gi, "&");
    if (RAW_TEXT.test(tag)) {
      const endTag = new RegExp(`</${tag}|$`, "gi");
      endTag.lastIndex = markup.lastIndex;
      markup.lastIndex = endTag.exec(text)!.index;
    }
  }
  return undefined;
}

function attribute(attributes: string, wanted: string): string | undefined {
  for (const [, name, double, single, bare] of attributes.matchAll(ATTRIBUTE))
    if (name!.toLowerCase() === wanted) return double ?? single ?? bare ?? "";
  return undefined;
}

function hasValidChecksum(fragment: string): boolean {
  // The checksum of a lesson or a trace is computed as if it were a scenario.
  const link = fragment.replace(FULL_LINK, "#s=");
  return withChecksum(link.replace(/&c=\w*$/, "")) === link;
}
