// Shows the manual's table from the course's rules to their functions. The page has its own copy,
// because it is often served without the manual. It is fetched on first use.

import { html, nothing, type TemplateResult } from "lit-html";
import page from "../../docs/course-to-code.md";
import { siteSetting } from "../state/screens";
import { Dialog } from "../ui/dialog";
import { marked } from "./markup";

export function openCodeTable(): void {
  // A second click can arrive while this code is being fetched.
  if (document.querySelector(".code-table")) return;
  const source = siteSetting("source-url");
  const content = html`<p>
      These functions are in <code>core/paxos</code>, the Go package that real nodes run.
      ${source ? html`<a class="jump" href=${source} target="_blank">Source code</a>` : nothing}</p>
    <table>
      <thead><tr><th>Rule</th><th>Functions</th></tr></thead>
      <tbody>${[...page.matchAll(/^\| (.*) \| (\[.*) \|/gm)].map(row)}</tbody>
    </table>`;
  new Dialog("From the course to the code", content, "code-table");
}

function row([, rule = "", links = ""]: string[]): TemplateResult {
  const names = [...links.matchAll(/`(.*?)`/g)].map(([, name]) => html`<code>${name}</code>`);
  return html`<tr>
    <td>${marked(rule)}</td>
    <td translate="no">${names}<span class="quiet">in ${/\w+\.go/.exec(links)?.[0]}</span></td>
  </tr>`;
}
