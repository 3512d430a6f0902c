// Installs and loads the npm packages of a local run.

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";

/** Loads a package. An import statement would fail before the packages are installed. */
export const load = createRequire(import.meta.url);

/**
 * Runs a program in the terminal, and throws if it fails.
 * @param {string} program
 * @param {string[]} args
 */
export function run(program, ...args) {
  const { status, error } = spawnSync(program, args, { stdio: "inherit" });
  if (error) throw new Error(`cannot run ${program}: ${error.message}`);
  if (status !== 0) throw new Error(`"${program} ${args.join(" ")}" failed`);
}

/** Installs the dependencies in package.json, if any of them is missing. */
export function installPackages() {
  const { dependencies = {} } = JSON.parse(readFileSync("package.json", "utf8"));
  // npm writes .package-lock.json last, so an interrupted installation is repeated.
  const needed = [...Object.keys(dependencies), ".package-lock.json"];
  if (needed.every((name) => existsSync(`node_modules/${name}`))) return;

  console.log("Installing workerd, which is Cloudflare's runtime, and other packages with npm.");
  // Wrangler is large and needs a newer Node, so leave it out unless it is installed already.
  const scope = existsSync("node_modules/wrangler") ? "--include=dev" : "--omit=dev";
  const quiet = ["--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error"];
  run("npm", "install", scope, "--no-save", "--ignore-scripts", ...quiet);
}
