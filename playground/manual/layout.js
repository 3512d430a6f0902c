// The HTML around each page: the header with the search box, and the navigation.

import { CONTENTS, rootOf, urlOf } from "./contents.js";

// The browser refuses any request to another host. The search runs in WebAssembly.
const POLICY = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; base-uri 'none'";

export const escapeHTML = (text) => text.replace(/[&<>"]/g, (c) => `&#${c.charCodeAt(0)};`);
export const stripTags = (html) => html.replace(/<[^>]*>/g, "");

/** Returns the whole document for a page whose Markdown has been rendered as content. */
export function layout(source, content, chapters) {
  const root = rootOf(source);
  const title = stripTags(content.match(/<h1[^>]*>(.*?)<\/h1>/s)[1]);
  const chapter = chapters.find((c) => c.pages.some((page) => page.source === source));
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<meta name="color-scheme" content="light dark">
<title>${source === CONTENTS ? title : `${title} · Synod manual`}</title>
<link rel="icon" href="${root}../icon.svg" type="image/svg+xml">
<link rel="stylesheet" href="${root}manual.css">
<script src="${root}theme.js"></script>
<script type="module" src="${root}search.js"></script>
<script type="module" src="${root}copy.js"></script>
</head>
<body>
<header>
<a class="skip" href="#page">Skip to the page</a>
<a class="home" href="${root}index.html"><img src="${root}../icon.svg" alt=""> Synod manual</a>
<a class="contents" href="${root}index.html">Contents</a>
<div class="search" role="search">
<input id="query" type="search" placeholder="Search" aria-label="Search the manual"
  autocomplete="off" autocapitalize="off" spellcheck="false">
<div id="found" hidden><p id="count" role="status"></p><ol id="results"></ol></div>
</div>
<a href="${root}../">Playground</a>
<button id="theme" type="button" aria-label="Switch between light and dark"></button>
</header>
<nav class="chapters" aria-label="Contents">
${chapters.map((c) => chapterList(c, c === chapter, source, content)).join("\n")}
</nav>
<main id="page">
<article>
${content}
</article>
${neighbors(source, chapters)}
</main>
</body>
</html>
`;
}

/** Lists the pages of a chapter, and the sections of the current page. */
function chapterList(chapter, open, source, content) {
  const sections = Array.from(
    content.matchAll(/<h2 id="([^"]*)">(.*?)<\/h2>/gs),
    ([, id, heading]) => `<li><a href="#${id}">${stripTags(heading)}</a></li>`,
  );
  const items = chapter.pages.map((page) => {
    const [url, title] = [urlOf(page.source, source), escapeHTML(page.title)];
    if (page.source !== source) return `<li><a href="${url}">${title}</a></li>`;
    const list = sections.length > 0 ? `<ul>${sections.join("")}</ul>` : "";
    return `<li><a href="${url}" aria-current="page">${title}</a>${list}</li>`;
  });
  return `<details${open ? " open" : ""}><summary>${escapeHTML(chapter.title)}</summary>
<ul>${items.join("\n")}</ul></details>`;
}

function neighbors(source, chapters) {
  const pages = chapters.flatMap((chapter) => chapter.pages);
  const at = pages.findIndex((page) => page.source === source);
  const link = (page, rel, label) =>
    page
      ? `<a rel="${rel}" href="${urlOf(page.source, source)}">
<small>${label}</small> ${escapeHTML(page.title)}</a>`
      : "";
  return `<nav class="neighbors" aria-label="Previous and next page">
${link(pages[at - 1], "prev", "Previous")}${link(pages[at + 1], "next", "Next")}</nav>`;
}
