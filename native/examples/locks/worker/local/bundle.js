// Bundles the Worker's JavaScript as wrangler does, and finds the files that it is made from.

import { execFileSync } from "node:child_process";
import { basename, extname, relative, resolve } from "node:path";
import { load } from "./packages.js";
import { objectClasses } from "./settings.js";

/** @typedef {import("./settings.js").Settings} Settings */
/** @typedef {{ name: string, type: string, file: string }} Module */

/**
 * Wrangler keeps these kinds of files out of the bundle, as modules of these types.
 * @type {Record<string, string>}
 */
const MODULE_TYPES = {
  ".wasm": "wasm",
  ".bin": "data",
  ".txt": "text",
  ".html": "text",
  ".sql": "text",
};
const BUNDLE = "build/local.js";

/**
 * Returns an entry point that adds the switch of outage.js to the Worker.
 * @param {Settings} settings
 */
function entryPoint(settings) {
  const main = JSON.stringify(resolve(settings.main));
  const classes = objectClasses(settings).map(
    (name) => `import { ${name} as Plain${name} } from ${main};
      export const ${name} = obeySwitch(Plain${name});`,
  );
  return `import * as worker from ${main};
    import { addSwitchRoutes, obeySwitch } from "./local/outage.js";
    export * from ${main};
    export default addSwitchRoutes(worker);
    ${classes.join("\n")}`;
}

/**
 * Bundles the Worker for a local run. It returns workerd's modules, of which the first is the
 * bundle, and the project's own files in them.
 * @param {Settings} settings
 */
export async function bundle(settings, { write = true } = {}) {
  /** @type {Module[]} */
  const modules = [{ name: "worker.js", type: "esModule", file: BUNDLE }];

  /** @param {{ path: string, resolveDir: string }} imported */
  const keepSeparate = ({ path, resolveDir }) => {
    const type = MODULE_TYPES[extname(path)];
    if (!type) return undefined;
    const file = relative(".", load.resolve(path, { paths: [resolveDir] }));
    const name = `${modules.length}-${basename(file)}`;
    const known = modules.find((module) => module.file === file);
    if (!known) modules.push({ name, type, file });
    return { path: `./${known?.name ?? name}`, external: true };
  };

  const { metafile } = await load("esbuild").build({
    stdin: {
      contents: entryPoint(settings),
      resolveDir: resolve("."),
      sourcefile: "local/entry",
    },
    absWorkingDir: resolve("."),
    outfile: BUNDLE,
    write,
    bundle: true,
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    keepNames: true,
    metafile: true,
    logLevel: "silent", // The error that it throws has the same messages.
    plugins: [
      {
        name: "modules",
        setup: (/** @type {any} */ build) => build.onResolve({ filter: /\.\w+$/ }, keepSeparate),
      },
    ],
  });

  const inputs = [...Object.keys(metafile.inputs), ...modules.map(({ file }) => file)];
  const sources = inputs.filter((file) => !/^(build|local)\/|(^|\/)node_modules\//.test(file));
  return { modules, sources };
}

/** Returns the project's own files in its two Go programs. */
export function goSources() {
  const files = "{{range .GoFiles}}{{$.Dir}}/{{.}}\n{{end}}";
  const format = `{{if and .Module .Module.Main}}${files}{{end}}`;
  const programs = { js: "./handler", wasip1: "./machine" };
  return Object.entries(programs).flatMap(([GOOS, program]) => {
    const env = { ...process.env, GOOS, GOARCH: "wasm" };
    const args = ["list", "-e", "-deps", "-f", format, program];
    const lines = execFileSync("go", args, { env, encoding: "utf8" }).split("\n");
    return lines.filter(Boolean).map((file) => relative(".", file));
  });
}
