// The dialog that explains the picture. It is fetched on first use.

import { html, type TemplateResult } from "lit-html";
import { Dialog } from "../ui/dialog";

const box = (kind: string, label: string) => html`<span class="sample ${kind}">${label}</span>`;

const TERMS: [term: TemplateResult | string, meaning: string][] = [
  ["Servers", "They run the production core: the same Go replica as a real Synod node."],
  ["You, App", "Two clients. One sends your writes and reads, and the other writes on its own."],
  ["Slot", "A numbered place in the log. The boxes beside a server are its newest slots."],
  [box("", "x=1"), "The server has voted for this write, but does not know the outcome."],
  [box("chosen", "x=1"), "Chosen: a majority voted for it. It has the color of that leader."],
  [box("chosen disputed", "x=1"), "One of two values that were chosen for the same slot."],
  [box("chosen repeats", "x=1"), "A client's retry of an earlier write. It has no effect."],
  [box("chosen", "–"), "A no-op: an empty entry, which only fills a slot."],
  [box("lost", "?"), "An entry that a damaged disk has lost."],
  [
    "Dot",
    "A heartbeat, or a reply that only repeats a vote. Each vote has one labelled message.",
  ],
  ["Ballot", "A numbered attempt to lead. A higher ballot overrules a lower one."],
  [
    "Ring",
    "A follower's timer. If the leader stays silent, it runs out, and an election follows. " +
      "If a request is waiting, the follower may give up sooner.",
  ],
];

export function openLegend(): void {
  if (document.querySelector("dialog")) return;
  const rows = TERMS.map(([term, meaning]) => html`<dt>${term}</dt><dd>${meaning}</dd>`);
  new Dialog("Legend", html`<dl class="owner-0">${rows}</dl>`, "play-dialog");
}
