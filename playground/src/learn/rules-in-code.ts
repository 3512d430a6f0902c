import { html, type TemplateResult } from "lit-html";
import page from "../../docs/course-to-code.md";
import { marked } from "./markup";

/** Renders the manual's table from the course's rules to their functions. */
export function rulesInCode(): TemplateResult {
  return html`<table>
    <thead><tr><th>Rule</th><th>Functions</th></tr></thead>
    <tbody>${[...page.matchAll(/^\| (.*) \| (\[.*) \|/gm)].map(row)}</tbody>
  </table>`;
}

function row([, rule = "", links = ""]: string[]): TemplateResult {
  const names = [...links.matchAll(/`(.*?)`/g)].map(([, name]) => html`<code>${name}</code>`);
  return html`<tr>
    <td>${marked(rule)}</td>
    <td translate="no">${names}<span class="quiet">in ${/\w+\.go/.exec(links)?.[0]}</span></td>
  </tr>`;
}
