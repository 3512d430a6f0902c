// Asks the core what a real proposer does in the learner's place. The exercise checks the learner's
// decisions against the answer, and has no Paxos rules of its own.

import type { Describe } from "../engine/abi";
import { Kind } from "../engine/core.gen";
import type { Cores } from "../engine/cores";
import { Trace } from "../model/trace";

/** Runs a scenario to its end. */
export type Simulate = (text: string) => Promise<{ trace: Trace; describe: Describe }>;

export interface Vote {
  ballot: number;
  value: string;
}

export interface Reply {
  from: string;
  kind: string;
  /** The earlier vote that a promise reports, if any. */
  vote: Vote | undefined;
}

export interface Observation {
  /** The messages that the proposer has received. */
  replies: Reply[];
  /** The value that it has asked the acceptors to accept, or "" if it is still in phase 1. */
  proposal: string;
  /** Whether it knows that its value is chosen. */
  learned: boolean;
  /** The first ballot that chose a value, whether or not anyone knows it. */
  chosenIn: number | undefined;
}

/** The statements that hand the proposer all replies in flight. */
export const RECEIVE = ["promise", "accepted", "nack"].map((kind) => `try deliver all ${kind}`);

export async function observe(simulate: Simulate, lines: string[]): Promise<Observation> {
  const { trace, describe } = await simulate([...lines, ...RECEIVE].join("\n"));
  const seen: Observation = { replies: [], proposal: "", learned: false, chosenIn: undefined };
  for (let i = 0; i < trace.count; i++) {
    const event = trace.kind(i);
    if (event === Kind.Accept && trace.note(i) === "chosen") seen.chosenIn ??= trace.ballot(i);
    if (describe.nodes[trace.node(i)]?.name !== "You") continue;
    const kind = describe.kinds?.[trace.type(i)]?.name ?? "";
    if (event === Kind.Chosen) seen.learned = true;
    if (event === Kind.Send && kind === "accept") seen.proposal = trace.value(i);
    if (event === Kind.Deliver) {
      const value = trace.vValue(i);
      const vote = value ? { ballot: trace.vBallot(i), value } : undefined;
      seen.replies.push({ from: describe.nodes[trace.from(i)]!.name, kind, vote });
    }
  }
  return seen;
}

/** Runs each scenario in a core of its own, so that the run on screen reveals nothing. */
export function simulator(cores: Cores): Simulate {
  return (text) =>
    new Promise((resolve, reject) => {
      const trace = new Trace();
      const fail = (reason: string): void => {
        core.close();
        reject(new Error(reason));
      };
      const core = cores.create((message) => {
        if (message.stream === "chunk")
          trace.append(message.records, message.changes, message.names, message.replaces);
        else if (message.stream === "failed") fail(message.errors[0]!.text);
        else if (message.stream === "broken") fail(message.problem);
        else if (message.stream === "ended") {
          core.close();
          resolve({ trace, describe: message.describe });
        }
      });
      core.open({ text, case: 0, run: 0, control: -1 }, { width: 60, flags: 0 }, false).then(
        ({ errors }) => errors[0] && fail(errors[0].text),
        (error: Error) => fail(error.message),
      );
    });
}
