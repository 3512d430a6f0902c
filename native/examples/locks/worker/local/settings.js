// Reads wrangler.toml, so that a local run needs no configuration of its own.

import { readFileSync } from "node:fs";
import { load } from "./packages.js";

/**
 * @typedef {object} Settings
 * @property {string} main
 * @property {string} compatibility_date
 * @property {string[]} [compatibility_flags]
 * @property {Record<string, unknown>} [vars]
 * @property {{ required?: string[] }} [secrets]
 * @property {{ watch_dir?: string | string[] }} [build]
 * @property {{ bindings?: { name: string, class_name: string }[] }} [durable_objects]
 * @property {{ renamed_classes?: { from: string, to: string }[] }[]} [migrations]
 */

/** The settings that a local run follows, and those that matter only to a deploy. */
const KNOWN_KEYS = `main compatibility_date compatibility_flags vars secrets build durable_objects
  name account_id migrations workers_dev preview_urls route routes env observability logpush limits
  placement minify keep_vars upload_source_maps send_metrics dev`.split(/\s+/);

/** @returns {Settings} */
export function readSettings() {
  try {
    const settings = load("smol-toml").parse(readFileSync("wrangler.toml", "utf8"));
    for (const key of ["main", "compatibility_date"])
      if (typeof settings[key] !== "string") throw new Error(`${key} must be set to a string`);
    return settings;
  } catch (error) {
    throw new Error(`cannot read wrangler.toml: ${Object(error).message}`);
  }
}

/** @param {Settings} settings */
export function warnOfIgnoredSettings(settings) {
  for (const key of Object.keys(settings))
    if (!KNOWN_KEYS.includes(key))
      console.warn(`Warning: only \`npx wrangler dev\` supports "${key}" in wrangler.toml.`);
}

/**
 * Returns the names of the Worker's classes of Durable Objects.
 * @param {Settings} settings
 */
export function objectClasses({ durable_objects }) {
  return [...new Set(durable_objects?.bindings?.map((binding) => binding.class_name))];
}

/**
 * Returns the name that a class had before any migration renamed it. Its data moves with it.
 * @param {Settings} settings
 * @param {string} name
 */
export function firstNameOf({ migrations = [] }, name) {
  let first = name;
  for (const { renamed_classes = [] } of migrations.toReversed())
    first = renamed_classes.find(({ to }) => to === first)?.from ?? first;
  return first;
}
