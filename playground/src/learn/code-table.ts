// Shows the manual's table from the course's rules to their functions. The page has its own copy,
// because it is often served without the manual. It is fetched on first use.

import { html, nothing } from "lit-html";
import { siteSetting } from "../state/screens";
import { Dialog } from "../ui/dialog";
import { rulesInCode } from "./rules-in-code";

export function openCodeTable(): void {
  // A second click can arrive while this code is being fetched.
  if (document.querySelector(".code-table")) return;
  const source = siteSetting("source-url");
  const content = html`<p>
      These functions are in <code>core/paxos</code>, the Go package that real nodes run.
      ${source ? html`<a class="jump" href=${source} target="_blank">Source code</a>` : nothing}</p>
    ${rulesInCode()}`;
  new Dialog("From the course to the code", content, "code-table");
}
