// Renders the manual's Markdown files as a static site, with Eleventy, and indexes it for the
// search, with Pagefind. `make site` runs it.
//
//   node playground/manual/build.js SITE
//
// SITE is the directory of the playground, and the manual goes into SITE/manual. All links are
// relative, so the site works under any path. SOURCE_URL and SOURCE_REF come from the environment.

import fs from "node:fs";
import path from "node:path";
import Eleventy from "@11ty/eleventy";
import { CONTENTS, outputPath, REPOSITORY, readChapters, readSource } from "./contents.js";
import { layout } from "./layout.js";
import { manualMarkdown } from "./markdown.js";
import { writeSearchIndex } from "./search-index.js";

if (process.argv.length !== 3) {
  console.error("usage: node playground/manual/build.js SITE");
  process.exit(2);
}
const out = path.resolve(process.argv[2], "manual");
const chapters = readChapters();
const sources = [CONTENTS, ...chapters.flatMap((chapter) => chapter.pages.map((p) => p.source))];
const site = {
  pages: new Set(sources),
  copies: new Set(),
  sourceURL: (process.env.SOURCE_URL ?? "").replace(/(\.git)?\/*([?#].*)?$/, ""),
  sourceRef: process.env.SOURCE_REF || "HEAD",
};

// Eleventy resolves its directories against the working directory.
process.chdir(import.meta.dirname);
fs.rmSync(out, { recursive: true, force: true });
const contents = await renderPages();
fs.cpSync("assets", out, { recursive: true });
for (const file of site.copies) {
  fs.cpSync(path.join(REPOSITORY, file), path.join(out, outputPath(file)));
}
await writeSearchIndex(path.join(out, "search"), chapters, contents);

/** Writes the pages, and returns the HTML of each without its layout, by source. */
async function renderPages() {
  const contents = new Map();
  const config = (eleventy) => {
    // The pages are spread over the repository, so each is added by name instead of being found.
    eleventy.setTemplateFormats(["md"]);
    eleventy.amendLibrary("md", (md) => md.use(manualMarkdown, site));
    for (const source of sources) {
      eleventy.addTemplate(outputPath(source).replace(/\.html$/, ".md"), readSource(source), {
        source,
        permalink: outputPath(source),
        templateEngineOverride: "md", // braces in a page are text, not template tags
      });
    }
    eleventy.addTransform("layout", function (content) {
      const source = sources.find((s) =>
        this.page.outputPath.endsWith(`/manual/${outputPath(s)}`),
      );
      contents.set(source, content);
      return layout(source, content, chapters);
    });
  };
  await new Eleventy("assets", path.relative(".", out), { quietMode: true, config }).write();
  return contents;
}
