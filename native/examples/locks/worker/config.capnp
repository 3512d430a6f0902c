# The configuration with which serve.js runs this Worker in workerd. It mirrors wrangler.toml.
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = .worker),
    (name = "storage", disk = (path = ".workerd", writable = true)),
  ],
  # serve.js supplies the address.
  sockets = [(name = "http", http = (), service = "main")],
);

const worker :Workerd.Worker = (
  compatibilityDate = "2026-04-01",
  # Unlike wrangler, workerd does not look for imported files, so add any new one here.
  modules = [
    (name = "worker.js", esModule = embed "worker.js"),
    (name = "admin.js", esModule = embed "admin.js"),
    (name = "build/worker.mjs", esModule = embed "build/worker.mjs"),
    (name = "build/runtime.mjs", esModule = embed "build/runtime.mjs"),
    (name = "build/wasm_exec.js", esModule = embed "build/wasm_exec.js"),
    (name = "build/app.wasm", wasm = embed "build/app.wasm"),
    (name = "build/machine.wasm", wasm = embed "build/machine.wasm"),
    (name = "@synodlab/synod/replicated",
      esModule = embed "node_modules/@synodlab/synod/workerd-replicated.js"),
    (name = "@synodlab/synod/workerd-shared.js",
      esModule = embed "node_modules/@synodlab/synod/workerd-shared.js"),
    (name = "@synodlab/synod/replica.wasm",
      wasm = embed "node_modules/@synodlab/synod/replica.wasm"),
  ],
  bindings = [
    (name = "LOCKS", durableObjectNamespace = "Locks"),
    (name = "ADMIN_SECRET", fromEnvironment = "ADMIN_SECRET"),
  ],
  durableObjectNamespaces = [(className = "Locks", uniqueKey = "objects", enableSql = true)],
  durableObjectStorage = (localDisk = "storage"),
);
