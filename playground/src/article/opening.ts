// The beginning of the article: what Paxos is for, and a figure of it at work.

import { html, type TemplateResult } from "lit-html";
import { overview } from "./figure";
import type { Recorder } from "./record";
import type { SymbolKey } from "./symbols";

const RUN = `protocol paxos
proposers Ann Ben
acceptors Oslo Rome Lima
schedule by-hand
crash Lima
Ann proposes tea
Ben proposes milk
run
note "Ann wanted tea, and Ben milk. Lima has crashed, and yet both learn the same decision."
expect Ann.value = milk
expect Ben.value = milk
`;

export async function opening(recorder: Recorder, key: SymbolKey): Promise<TemplateResult> {
  const end = await recorder.recordEnd(RUN, ["voted for {accepted_value}", "learned {value}"]);
  // The first figure has as few symbols as possible.
  const nodes = end.cluster.nodes.map(({ stored: _, ...node }) => ({
    ...node,
    accepted: undefined,
    status: node.role === "stopped" ? "crashed" : "",
    rows: node.rows!.map((row) => ({ ...row, fresh: false })),
  }));
  const still = {
    ...end,
    cluster: { ...end.cluster, nodes, messages: [], rows: 0 },
    code: undefined,
  };
  return html`<p class="lead">Paxos lets several computers agree on one value, even if some of them
      crash and messages get lost. Databases use it to keep their copies identical.</p>
    ${overview(still)} ${key.explain(still)}
    <p>We start with a bank account whose copies disagree, see why the obvious fixes fail, and
      arrive at Paxos. Each section is a new run in the simulator of Synod, a Paxos library and
      key-value store. <span class="with-script">Touch any figure below to run it, change it, and
      share the result.</span></p>
    <p class="on-screen">You can read past the questions, or touch a choice to check it.
      <label class="with-script"><input type="checkbox" id="unfold" autocomplete="off">
        Show all answers</label></p>`;
}
