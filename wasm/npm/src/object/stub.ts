// The client of a class from `replicate`. It has only that class's methods; `group` operates it.

import type * as api from "@synodlab/synod";
import { checkOptions } from "../argument";
import { connect, KEY, OPTIONS } from "../replicated/client";
import { UnavailableError } from "../replicated/errors";
import { resultOf } from "../replicated/outcome";
import { isTicket } from "./answers";
import type { Call } from "./pipeline";

/** `await` and JSON.stringify look for these, and must not cause a call. */
const NO_METHODS = ["then", "toJSON"];

export const stub: typeof api.stub = (namespace, name, options = {}) => {
  checkOptions(options, { ...OPTIONS, key: KEY });
  const { key, ...groupOptions } = options;
  const newCaller = connect(namespace, name, groupOptions);

  async function call(command: Call): Promise<unknown> {
    const caller = newCaller();
    const deadline = Date.now() + caller.timeoutMs;
    do {
      const outcome = await caller.submit(command, { key, call: true });
      if (!isTicket(outcome)) return resultOf(outcome);
    } while (Date.now() < deadline);
    throw new UnavailableError(`group ${name} could not deliver a large result in time`);
  }

  return new Proxy({} as never, {
    get: (target, method) =>
      typeof method === "symbol" || method in target || NO_METHODS.includes(method)
        ? target[method]
        : (...args: unknown[]) => call([method, args]),
  });
};
