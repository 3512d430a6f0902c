// The commands that the clients of a run have sent, and a name for the next one.

import type { Describe } from "../engine/abi";
import { Kind, Note } from "../engine/core.gen";
import { EventIndex } from "./event-index";
import type { Trace } from "./trace";

const isRequest = (t: Trace, i: number) => t.kind(i) === Kind.Note && t.note(i) === Note.Proposes;
const requests = new EventIndex((t, i) => (isRequest(t, i) ? t.value(i) : undefined));
const replies = new EventIndex((t, i) => (t.kind(i) === Kind.Reply ? t.value(i) : undefined));

/** Whether any word is a command. Other state machines have commands such as put(k,v). */
export const takesAnyCommand = ({ machine }: Describe): boolean => machine === "log";

/** Returns the first of A to Z, A2 to Z2 and so on that names neither a command nor a node. */
export function nextCommand(trace: Trace, { nodes }: Describe): string {
  const taken = [...requests.keys(trace, trace.count), ...nodes.map(({ name }) => name)];
  for (let i = 0; ; i++) {
    const name = String.fromCharCode(65 + (i % 26)) + (i < 26 ? "" : Math.floor(i / 26) + 1);
    if (!taken.includes(name)) return name;
  }
}

/** Returns the commands of a client that have no reply after `position` events, oldest first. */
export function unansweredCommands(trace: Trace, client: number, position: number): string[] {
  const isOwn = (command: string) => trace.node(requests.find(trace, command)[0]!) === client;
  return requests
    .keys(trace, position)
    .filter((command) => isOwn(command) && !replies.find(trace, command, position).length);
}
