// Translates the Worker's settings into a configuration for workerd.

import { writeFileSync } from "node:fs";
import { relative } from "node:path";
import { firstNameOf, objectClasses } from "./settings.js";

const quote = JSON.stringify;

/**
 * Writes the configuration. It returns the file's name, and the environment variables that workerd
 * must be given, which keep the secrets out of that file.
 * @param {import("./settings.js").Settings} settings
 * @param {import("./bundle.js").Module[]} modules
 * @param {Record<string, unknown>} variables
 * @param {string} storage The folder of the objects' storage.
 */
export function configure(settings, modules, variables, storage) {
  /** @type {Record<string, string>} */
  const env = {};
  const bindings = Object.entries(variables).map(([name, value]) => {
    if (typeof value !== "string")
      return `(name = ${quote(name)}, json = ${quote(quote(value))})`;
    env[`WORKER_${name}`] = value;
    return `(name = ${quote(name)}, fromEnvironment = ${quote(`WORKER_${name}`)})`;
  });
  for (const { name, class_name } of settings.durable_objects?.bindings ?? [])
    bindings.push(`(name = ${quote(name)}, durableObjectNamespace = ${quote(class_name)})`);

  const namespaces = objectClasses(settings).map((name) => {
    // The key names the folder of the class's data. Synod 0.11 chose "objects" for the example.
    const first = firstNameOf(settings, name);
    const key = first === "Locks" ? "objects" : `objects-${first}`;
    return `(className = ${quote(name)}, uniqueKey = ${quote(key)}, enableSql = true)`;
  });
  const embedded = modules.map(
    ({ name, type, file }) =>
      `(name = ${quote(name)}, ${type} = embed ${quote(relative("build", file))})`,
  );

  const file = "build/config.capnp";
  writeFileSync(
    file,
    `# serve.js generates this file from wrangler.toml.
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = .worker),
    (name = "storage", disk = (path = ${quote(storage)}, writable = true)),
  ],
  sockets = [(name = "http", http = (), service = "main")],
);

const worker :Workerd.Worker = (
  compatibilityDate = ${quote(settings.compatibility_date)},
  compatibilityFlags = ${quote(settings.compatibility_flags ?? [])},
  modules = [${embedded.join(", ")}],
  bindings = [${bindings.join(", ")}],
  durableObjectNamespaces = [${namespaces.join(", ")}],
  durableObjectStorage = (localDisk = "storage"),
);
`,
  );
  return { file, env };
}
