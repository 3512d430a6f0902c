// The dialog after the last step, which leads to the rest of Synod. It is fetched on first use.

import { html } from "lit-html";
import { Dialog } from "../ui/dialog";
import { openAbout } from "../ui/navigation";

export function openFinale(): void {
  if (document.querySelector("dialog")) return;
  const content = html`<p>
      The servers on this page run the code of Synod, an open-source key-value store that you can
      run yourself. Where would you like to go next?
    </p>
    <a class="path" href="#learn">
      <b>Take the course</b> Build Paxos one rule at a time, and see why each is needed.
    </a>
    <a class="path" href="#break">
      <b>Break a rule</b> Is every rule needed, and must a quorum be a majority? Change one, and
      press “Can this go wrong?”
    </a>
    <button class="path" aria-haspopup="dialog" @click=${openAbout}>
      <b>Run it for real</b> Start Synod on your own machines, or embed it in your program.
    </button>`;
  new Dialog("That was the last step", content, "play-dialog");
}
