// Builds the Worker, and serves it on loopback until Ctrl-C. It runs workerd without wrangler, so
// Node 20 is enough, and nothing is sent to Cloudflare. The variable PORT selects another port.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";

const HOST = "127.0.0.1";
/** The folder of the objects' storage, which config.capnp names too. */
const STORAGE = ".workerd";
/** Holds the process ID and the port of the server that uses the storage. */
const OWNER_FILE = `${STORAGE}/server.txt`;

/** @param {string} text */
function parsePort(text) {
  const port = Number(text);
  if (/^\d+$/.test(text) && port >= 1 && port <= 65535) return port;
  throw new Error(`PORT must be a number from 1 to 65535, not "${text}"`);
}

/**
 * Reports whether another program listens on a port. It throws if the port cannot be used at all.
 * @param {number} port
 */
async function isBusy(port) {
  const probe = createServer().listen(port, HOST);
  try {
    await once(probe, "listening");
  } catch (error) {
    if (Object(error).code === "EADDRINUSE") return true;
    throw error;
  }
  await once(probe.close(), "close");
  return false;
}

/** @param {number} pid */
function isRunning(pid) {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch {
    return false;
  }
}

/**
 * Throws if the port or the storage is in use. Two servers on one storage would each run their own
 * instance of the same object, and could grant one lock twice.
 * @param {number} port
 */
async function checkAvailable(port) {
  const owner = existsSync(OWNER_FILE) ? readFileSync(OWNER_FILE, "utf8") : "";
  const [pid = 0, ownerPort = 0] = owner.split(" ").map(Number);
  // A crash leaves the file behind, and its process ID may belong to another program by now.
  if (isRunning(pid) && (await isBusy(ownerPort)))
    throw new Error(
      `this Worker is already running at http://${HOST}:${ownerPort}, as process ${pid}; stop it first`,
    );
  if (await isBusy(port))
    throw new Error(
      `another program uses port ${port}; stop it, or put a setting such as PORT=${port + 1} before the command`,
    );
}

/**
 * @param {string} program
 * @param {string[]} args
 */
function run(program, ...args) {
  const { status, error } = spawnSync(program, args, { stdio: "inherit" });
  if (error) throw new Error(`cannot run ${program}: ${error.message}`);
  if (status !== 0) throw new Error(`"${program} ${args.join(" ")}" failed`);
}

/**
 * Returns the path of workerd, and installs it if it is missing.
 * @returns {string}
 */
function installWorkerd() {
  // npm writes this file last, so an interrupted installation is repeated.
  if (!existsSync("node_modules/.package-lock.json")) {
    console.log("Installing workerd, which is Cloudflare's runtime, with npm.");
    // This leaves out wrangler, which is large and needs a newer Node.
    const quiet = ["--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error"];
    run("npm", "install", "--omit=dev", "--no-save", "--ignore-scripts", ...quiet);
  }
  // The package selects the executable for this system and processor.
  return createRequire(import.meta.url)("workerd").default;
}

/**
 * Runs workerd until it exits or this process gets a signal.
 * @param {string} workerd
 * @param {number} port
 */
async function serve(workerd, port) {
  mkdirSync(STORAGE, { recursive: true });
  const args = ["serve", "config.capnp", `--socket-addr=http=${HOST}:${port}`, "--control-fd=3"];
  const server = spawn(workerd, args, { stdio: ["ignore", "inherit", "inherit", "pipe"] });

  // workerd writes to the control descriptor when it listens.
  server.stdio[3]?.once("data", () => {
    writeFileSync(OWNER_FILE, `${server.pid} ${port}`);
    server.once("exit", () => rmSync(OWNER_FILE, { force: true }));
    console.log(`The objects keep their data in ${resolve(STORAGE)}.`);
    console.log(`Serving at http://${HOST}:${port} until you press Ctrl-C.`);
  });

  // On SIGTERM, workerd would wait for its connections. Every acknowledged command is on disk.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => server.kill("SIGINT"));

  const [code, signal] = await once(server, "exit");
  const wasStopped = server.killed || signal === "SIGINT" || code === 0;
  if (!wasStopped) throw new Error(`workerd failed with ${signal ?? `exit code ${code}`}`);
}

try {
  process.chdir(fileURLToPath(new URL(".", import.meta.url)));
  const port = parsePort(process.env.PORT || "8787");
  await checkAvailable(port);
  const workerd = installWorkerd();

  console.log("Building the Worker. The first build takes about two minutes on two cores.");
  run("sh", "build.sh");

  // Another server may have started during the build.
  await checkAvailable(port);
  await serve(workerd, port);
} catch (error) {
  console.error(`Cannot serve the Worker: ${Object(error).message}`);
  process.exitCode = 1;
}
