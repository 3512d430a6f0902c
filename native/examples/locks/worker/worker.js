// The Worker's entry point. It connects the Go handler to the Durable Objects that run the machine.

import { goMachine, goWorker, group } from "@synodlab/synod/replicated";
import { serveAdmin } from "./admin.js";
import machine from "./build/machine.wasm";
import handler from "./build/worker.mjs";

/** @typedef {{ LOCKS: object, ADMIN_SECRET?: string }} Env */

export class Locks extends goMachine(machine) {}

/**
 * Returns the client of a group, whose three objects are in three regions.
 * @param {Env} env
 * @param {string} name
 */
export function open(env, name) {
  return group(env.LOCKS, name, { locations: ["wnam", "enam", "weur"] });
}

const service = goWorker(handler, open);

export default {
  ...service, // This keeps the handler's cron triggers and queues.

  /**
   * @param {Request} request
   * @param {Env} env
   * @param {object} ctx
   */
  fetch(request, env, ctx) {
    if (new URL(request.url).pathname.startsWith("/admin/"))
      return serveAdmin(request, env.ADMIN_SECRET, (name) => open(env, name));
    return service.fetch(request, env, ctx);
  },
};
