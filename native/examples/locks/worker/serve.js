// Builds the Worker, and serves it on loopback until Ctrl-C. It runs workerd without wrangler, so
// Node 20 is enough, and nothing is sent to Cloudflare. The variable PORT selects another port.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { bundle, goSources } from "./local/bundle.js";
import { installPackages, load, run } from "./local/packages.js";
import { readSettings, warnOfIgnoredSettings } from "./local/settings.js";
import { collectVariables, madeUpSecret } from "./local/variables.js";
import { configure } from "./local/workerd.js";

const HOST = "127.0.0.1";
/** The folder of the objects' storage. */
const STORAGE = ".workerd";
/** Holds the process ID and the port of the server that uses the storage. */
const OWNER_FILE = `${STORAGE}/server.txt`;
/** Holds the made-up secret of the admin routes. */
const SECRET_FILE = `${STORAGE}/secret.txt`;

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

/** Builds the Worker, and returns workerd's configuration, with any secret that it made up. */
async function build() {
  installPackages();
  const settings = readSettings();

  console.log("Building the Worker. The first build takes about two minutes on two cores.");
  run("sh", "build.sh");
  const { modules, sources } = await bundle(settings);

  warnOfIgnoredSettings(settings);
  const variables = collectVariables(settings, [...sources, ...goSources()]);
  mkdirSync(STORAGE, { recursive: true });
  const madeUp = variables.ADMIN_SECRET ? undefined : madeUpSecret(SECRET_FILE);
  variables.ADMIN_SECRET ||= madeUp;
  return { ...configure(settings, modules, variables, STORAGE), madeUp };
}

/**
 * @param {number} port
 * @param {string | undefined} madeUp
 */
function announce(port, madeUp) {
  console.log(`The objects keep their data in ${resolve(STORAGE)}.`);
  // A secret of your own is never printed.
  if (madeUp) console.log(`The admin routes need this made-up secret: ADMIN_SECRET=${madeUp}`);
  console.log(`Serving at http://${HOST}:${port} until you press Ctrl-C.`);
}

/**
 * Runs workerd until it exits or this process gets a signal.
 * @param {Awaited<ReturnType<typeof build>>} config
 * @param {number} port
 */
async function serve({ file, env, madeUp }, port) {
  const args = ["serve", file, `--socket-addr=http=${HOST}:${port}`, "--control-fd=3"];
  // The package selects the executable for this system and processor.
  const server = spawn(String(load("workerd").default), args, {
    env: { ...process.env, ...env },
    stdio: ["ignore", "inherit", "inherit", "pipe"],
  });

  // workerd writes to the control descriptor when it listens.
  server.stdio[3]?.once("data", () => {
    writeFileSync(OWNER_FILE, `${server.pid} ${port}`);
    server.once("exit", () => rmSync(OWNER_FILE, { force: true }));
    announce(port, madeUp);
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
  const config = await build();

  // Another server may have started during the build.
  await checkAvailable(port);
  await serve(config, port);
} catch (error) {
  console.error(`Cannot serve the Worker: ${Object(error).message}`);
  process.exitCode = 1;
}
