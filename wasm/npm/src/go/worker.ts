// Lets a Go handler call groups, through a function among its bindings. The other side of this
// interface is wasm/durable/binding_js.go.

import type * as api from "@synodlab/synod";
import { check } from "../argument";
import { reason } from "../error";
import { wasRefused } from "../replicated/doubt";
import { explainVersions } from "../replicated/guest";
import { requireBytes } from "./machine";

/** The name contains the version of the interface. */
const BINDING = "synod:1";
/** The events that github.com/syumai/workers handles in a Worker. */
const EVENTS = ["fetch", "scheduled", "queue"];

type Method = "propose" | "read";
export type Reply = { result: Uint8Array } | { error: string; refused: boolean };

/** Starts a call, and returns a function that drops its reply. */
export type Binding = (
  name: string,
  method: Method,
  input: Uint8Array,
  onReply: (reply: Reply) => void,
) => () => void;

async function call(open: () => api.Group, method: Method, input: Uint8Array): Promise<Reply> {
  let client: api.Group | undefined;
  try {
    client = open();
    if (!client) throw new TypeError("the second argument of goWorker must return a group");
    // A client also encodes each value as JSON, which would list every byte of a Uint8Array.
    return { result: requireBytes(await client[method](input.buffer), "result") };
  } catch (error) {
    return { error: explainVersions(reason(error)), refused: !client || wasRefused(error) };
  }
}

function newBinding(open: (name: string) => api.Group): Binding {
  return (name, method, input, onReply) => {
    let waiting = true;
    void call(() => open(name), method, input).then((reply) => waiting && onReply(reply));
    return () => {
      waiting = false;
    };
  };
}

export const goWorker: typeof api.goWorker = (handlers, open) => {
  check("handlers", handlers, [
    "the default export of the generated worker.mjs",
    (v) => EVENTS.some((event) => typeof Object(v)[event] === "function"),
  ]);
  check("open", open, ["a function that returns a group", (v) => typeof v === "function"]);
  const wrapped = { ...handlers };
  for (const [event, handler] of Object.entries(handlers)) {
    if (!EVENTS.includes(event)) continue;
    Reflect.set(
      wrapped,
      event,
      (input: unknown, env: Parameters<typeof open>[0], ctx: object) => {
        const binding = newBinding((name) => open(env, name));
        return handler.call(handlers, input, { ...env, [BINDING]: binding }, ctx);
      },
    );
  }
  return wrapped;
};
