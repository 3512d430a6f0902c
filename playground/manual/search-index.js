// Builds the index for the search box. Each section of a page is a document of its own, so that a
// result leads to the place where all the words occur.

import fs from "node:fs";
import path from "node:path";
import * as pagefind from "pagefind";
import { outputPath } from "./contents.js";
import { escapeHTML, stripTags } from "./layout.js";

const SECTION = /<h([1-3]) id="([^"]*)">(.*?)<\/h\1>(.*?)(?=<h[1-3] |$)/gs;
const SYMPTOM = /<tr id="([^"]*)">\s*<td[^>]*>(.*?)<\/td>\s*<td[^>]*>(.*?)<\/td>\s*<\/tr>/gs;

/** Writes the index and Pagefind's program to dir. contents holds each page's HTML, by source. */
export async function writeSearchIndex(dir, chapters, contents) {
  try {
    const { index } = checked(await pagefind.createIndex());
    for (const chapter of chapters) {
      for (const page of chapter.pages) {
        for (const section of sectionsOf(chapter, page, contents.get(page.source))) {
          checked(await index.addHTMLFile(section));
        }
      }
    }
    for (const file of checked(await index.getFiles()).files) {
      // The manual has its own search box, and needs none of Pagefind's.
      if (/-(ui|highlight)\.(js|css)$/.test(file.path)) continue;
      fs.mkdirSync(path.dirname(path.join(dir, file.path)), { recursive: true });
      fs.writeFileSync(path.join(dir, file.path), file.content);
    }
    const licenses = path.join(import.meta.dirname, "node_modules/pagefind/LICENSE");
    fs.cpSync(licenses, path.join(dir, "LICENSE"), { recursive: true });
  } finally {
    await pagefind.close();
  }
}

function* sectionsOf(chapter, page, content) {
  const section = (id, heading, text) => {
    const place = escapeHTML(id ? `${chapter.title} › ${page.title}` : chapter.title);
    return {
      url: `/${outputPath(page.source)}${id && `#${id}`}`,
      content: `<html lang="en"><body data-pagefind-meta="place:${place}">
        <h1>${stripTags(heading)}</h1>${text}</body></html>`,
    };
  };
  for (const [, level, id, heading, text] of content.matchAll(SECTION)) {
    yield section(level === "1" ? "" : id, heading, text.replace(SYMPTOM, ""));
    // A symptom ranks high only as a title, because its words occur throughout the manual.
    for (const [, row, symptom, advice] of text.matchAll(SYMPTOM)) {
      yield section(row, symptom, advice);
    }
  }
}

function checked(result) {
  if (result.errors.length > 0) throw new Error(`indexing the manual: ${result.errors}`);
  return result;
}
