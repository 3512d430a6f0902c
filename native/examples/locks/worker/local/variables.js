// Collects the variables and secrets of a local run.

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { load } from "./packages.js";
import { variablesReadBy } from "./reads.js";

/**
 * Reads the same files as wrangler.
 * @returns {Record<string, string>}
 */
function readSecretFiles() {
  const files = existsSync(".dev.vars")
    ? [".dev.vars"]
    : [".env", ".env.local"].filter(existsSync);
  return Object.assign({}, ...files.map((file) => load("dotenv").parse(readFileSync(file))));
}

/**
 * Returns the Worker's variables. The environment overrides the secrets' files, which override
 * wrangler.toml.
 * @param {import("./settings.js").Settings} settings
 * @param {string[]} sources The files of the Worker's own code.
 */
export function collectVariables(settings, sources) {
  const variables = { ...settings.vars, ...readSecretFiles() };
  const read = sources.flatMap(variablesReadBy);
  const required = settings.secrets?.required ?? [];
  const objects = settings.durable_objects?.bindings?.map(({ name }) => name) ?? [];

  // The rest of your environment may hold credentials that are not meant for this Worker.
  for (const name of ["ADMIN_SECRET", ...Object.keys(variables), ...required, ...read])
    if (process.env[name] && !objects.includes(name)) variables[name] = process.env[name];

  // A variable may be optional, so a missing one is no error.
  const provided = ["ADMIN_SECRET", ...Object.keys(variables), ...objects];
  const capitalized = read.filter((name) => /^[A-Z][A-Z\d_]*$/.test(name));
  for (const name of new Set([...required, ...capitalized]))
    if (!provided.includes(name))
      console.warn(
        `Warning: ${name} is not set. If it is a secret, add ${name}=VALUE to .dev.vars.`,
      );

  return variables;
}

/**
 * Returns a random secret. It is kept in a file, so that it survives a restart.
 * @param {string} file
 */
export function madeUpSecret(file) {
  const stored = existsSync(file) ? readFileSync(file, "utf8").trim() : "";
  if (stored) return stored;
  const secret = randomBytes(16).toString("hex");
  writeFileSync(file, `${secret}\n`, { mode: 0o600 });
  return secret;
}
