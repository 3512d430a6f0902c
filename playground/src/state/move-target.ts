// Finds the node or message that a lesson asks the learner to click.

import type { Describe } from "../engine/abi";
import { Kind } from "../engine/core.gen";
import { messageEvents } from "../model/navigation";
import type { Trace } from "../model/trace";
import type { Selection } from "./run";

/** Returns the message or node that a statement names, at the moment at which the run opens. */
export function targetOf(move: string, trace: Trace, describe: Describe): Selection {
  const position = describe.openAt + 1;
  const node = (name = "") => describe.nodes.findIndex((n) => n.name === name);
  const [, kind, count, from, to] = /^\w+ ([\w-]+)(?: #(\d+))? (\S+) -> (\S+)$/.exec(move) ?? [];
  if (!kind) {
    const named = move.split(" ").map(node);
    const first = named.find((n) => n >= 0);
    return first === undefined ? undefined : { is: "node", node: first };
  }
  const sent: number[] = [];
  for (let i = 0; i < position; i++) {
    if (trace.kind(i) !== Kind.Send || describe.kinds?.[trace.type(i)]?.name !== kind) continue;
    if (trace.from(i) === node(from) && trace.to(i) === node(to)) sent.push(trace.message(i));
  }
  const inFlight = (m: number): boolean => {
    const { ended } = messageEvents(trace, m);
    return ended < 0 || ended >= position;
  };
  // As in the scenario language, a message without a number is the oldest one in flight.
  const message = count ? sent[Number(count) - 1] : sent.find(inFlight);
  return message === undefined ? undefined : { is: "message", message };
}
