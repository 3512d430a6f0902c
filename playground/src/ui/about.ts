// The About dialog, which leads from the page to the rest of Synod. It is fetched on first use.

import { html, nothing, type TemplateResult } from "lit-html";
import { siteSetting } from "../state/screens";
import styles from "./about.css";
import { Dialog } from "./dialog";
import { adoptStyles } from "./styles";

adoptStyles(styles);

export function openAbout(): void {
  // A second click can arrive while this code is being fetched.
  if (!document.querySelector(".about-synod")) new Dialog("About Synod", about(), "about-synod");
}

function about(): TemplateResult {
  const [source, manual] = [siteSetting("source-url"), siteSetting("manual-url")];
  return html`<p class="lead">
      Synod uses Paxos to keep several servers in agreement, even when some of them fail. Play, and
      every run that is labeled “production core”, use the same Go core as its real nodes. The other
      runs use teaching models, many of which are wrong on purpose.
    </p>
    <h3>Run real nodes</h3>
    <p>
      Each node is one server of a key-value store. It works with the tools and clients of etcd, the
      database in which Kubernetes keeps its state.
    </p>
    <p>With Go and make installed, run this in a copy of Synod's source:</p>
    <pre><code>make play</code></pre>
    <p>
      It starts three nodes on your computer, with a page where you can crash them. For real use,
      run <code>synod serve</code> on three or five separate machines.
    </p>
    <h3>Embed the core</h3>
    <p>
      The Go package in <code>native/rsm</code> replicates your own state machine.
      <code>make npm</code> builds a package for Node.js, browsers and edge Workers.
    </p>
    <p class="links">
      ${link(source, "Source code")} ${link(manual, "Manual")}
      <span class="quiet">Apache License 2.0</span>
    </p>`;
}

/** Renders a link, unless the site was built without its address. */
function link(address: string, text: string): TemplateResult | typeof nothing {
  // A new tab keeps the visitor's run open, and also works inside a frame.
  return address ? html`<a class="solid" href=${address} target="_blank">${text}</a>` : nothing;
}
