// The client of a class from `replicate`. It has only that class's methods; `group` operates it.

import type * as api from "@synodlab/synod";
import { checkOptions } from "../argument";
import { connect, KEY, OPTIONS } from "../replicated/client";
import { UnavailableError } from "../replicated/errors";
import { resultOf } from "../replicated/outcome";
import { isTicket } from "./answers";
import { CallCloner } from "./cloner";
import type { Call } from "./pipeline";

/** `await` and JSON.stringify look for these, and must not cause a call. */
const NO_METHODS = ["then", "toJSON"];

/** A plain object's stub runs a getter if the caller awaits it. That must not yield a function. */
function toMethod(name: string, call: (...args: unknown[]) => unknown): object {
  const then = () => {
    throw new TypeError(`a stub cannot read the property ${name}; call a method that returns it`);
  };
  return Object.assign(call, { then });
}

export const stub: typeof api.stub = (namespace, name, options = {}) => {
  checkOptions(options, { ...OPTIONS, key: KEY });
  const { key, ...groupOptions } = options;
  const newCaller = connect(namespace, name, groupOptions);

  async function call(command: Call): Promise<unknown> {
    const caller = newCaller();
    const deadline = Date.now() + caller.timeoutMs;
    do {
      const encoder = new CallCloner(command[0]);
      const outcome = await caller.submit(command, {
        key: key ?? undefined,
        call: true,
        encoder,
      });
      if (!isTicket(outcome)) return resultOf(outcome);
    } while (Date.now() < deadline);
    throw new UnavailableError(`group ${name} could not deliver a large result in time`);
  }

  return new Proxy({} as never, {
    get: (target, method) =>
      typeof method === "symbol" || method in target || NO_METHODS.includes(method)
        ? target[method]
        : toMethod(method, (...args) => call([method, args])),
  });
};
