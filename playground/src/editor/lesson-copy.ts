// Turns a page of the course into the starting point for a teacher's own lesson.

const BLOCK = /(^```\w+\n.*?^```$)/ms;
const RULES = /^```algorithm\n.*?^```$/gms;

/** Returns the text of one page of a path, as a lesson that stands alone. */
export function copyOfPage(path: string, number: number): string {
  const pages = path.replaceAll("\r\n", "\n").split(/^(?=## )/m);
  // Only the course has addresses for its pages.
  const page = pages[number + 1]!.replace(/^(Name|Numbers): .*\s+/gm, "");
  const parts = page.split(BLOCK).map((part, i) => (i % 2 ? part : unwrap(part)));
  // The algorithm panel also shows the rules that earlier pages have introduced.
  const earlier = /^Show: .*algorithm/m.test(page) ? pages.slice(0, number + 1) : [];
  const rules = earlier.flatMap((text) => text.match(RULES) ?? []);
  return `${[parts.join("").trimEnd(), ...rules].join("\n\n")}\n`;
}

/** Joins the lines of each paragraph or list item, because the editor wraps them itself. */
function unwrap(prose: string): string {
  return prose.replace(/(.)\n(?![A-Z][a-z]+:|(?:[-*]|\d+\.) )(?=.)/g, "$1 ");
}
