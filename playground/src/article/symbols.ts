// Explains each symbol of the figures once, below the first figure that shows it.

import { html, nothing, type TemplateResult } from "lit-html";
import type { FrameNode } from "../engine/frame";
import { marked } from "../learn/markup";
import type { Still } from "./record";

type Test = (still: Still) => unknown;

const node =
  (test: (node: FrameNode) => unknown): Test =>
  (still) =>
    still.cluster.nodes.some(test);
const message =
  (label: RegExp): Test =>
  (still) =>
    still.cluster.messages.some((m) => label.test(m.label));

const SYMBOLS: [appears: Test, meaning: string][] = [
  [node((n) => n.role !== "client"), "Each circle is a computer, or *node*."],
  [
    (s) => s.cluster.quorums?.length,
    "Rings mark a majority that voted for one value, which is then *chosen*.",
  ],
  [node((n) => n.role === "stopped"), "A power sign marks a crash."],
  [node((n) => n.role === "client"), "The boxes are clients."],
  [
    message(/./),
    "A label on a line is a message in flight, and its arrow points to the receiver.",
  ],
  [message(/add\(50\)/), "`add(50)` is the deposit, and `mul(2)` the bonus."],
  [node((n) => n.rows?.some((row) => row.fresh)), "Yellow marks a recent change."],
  [node((n) => n.accepted), "A tag on a circle is the value that the node has accepted."],
  [node((n) => n.log.length), "The tiles below a server are its commands, in order."],
  [node((n) => n.role === "leader"), "A crown with a halo marks a leader."],
  [(s) => s.cluster.messages.some((m) => m.lost), "A red cross is a lost message."],
  [node((n) => n.role === "paused"), "Two bars mark a paused server."],
  [message(/^reply/), "A reply has the new balance."],
  [message(/^accept\(add/), "The last number in `accept` is the slot."],
  [
    message(/^accept\(\d/),
    "From here on, `accept` begins with the number of the attempt, which is called its *ballot*.",
  ],
  [
    message(/nil/),
    "The other fields of a promise are for an earlier vote, and `nil` means none.",
  ],
  [
    message(/^nack/),
    "A `nack` only saves time. An acceptor may also refuse in silence, as in New run.",
  ],
  [message(/^promise\((.*,){3}/), "The fourth field of a promise is the slot of the vote."],
  [node((n) => n.stored), "A drum shows what a server has on its disk."],
  [(s) => s.cluster.eras, "The card lists the servers that may vote."],
  [node((n) => n.role === "candidate"), "A candidate is a server that is running phase 1."],
  [node((n) => n.rows?.[0]?.text === "?"), "A question mark hides what you cannot know yet."],
  [
    (s) => s.ballots?.length,
    "A message has the color of its ballot's proposer. " +
      "The table shows who has promised each ballot, or accepted its value.",
  ],
  [(s) => s.ballots?.some((b) => b.chosen.size), "Ticks mark the votes that chose a value."],
  [
    (s) => s.code?.label === "teaching model",
    "A *teaching model* is code whose rules we can break.",
  ],
  [
    (s) => s.code?.label === "production core",
    "The *production core* is the Paxos code that Synod's real servers run.",
  ],
];

/** The key to the figures. Ask it about each figure in the order of the article. */
export class SymbolKey {
  private unexplained = SYMBOLS;

  explain(still: Still): TemplateResult | typeof nothing {
    const fresh = this.unexplained.filter(([appears]) => appears(still));
    this.unexplained = this.unexplained.filter((symbol) => !fresh.includes(symbol));
    if (!fresh.length) return nothing;
    return html`<p class="symbols">${marked(fresh.map(([, meaning]) => meaning).join(" "))}</p>`;
  }
}
