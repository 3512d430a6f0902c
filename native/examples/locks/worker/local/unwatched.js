// Warns of the Worker's files that `wrangler dev` does not watch. Wrangler cannot watch the whole
// project, because its own output there would start one build after another.

import { dirname, relative } from "node:path";
import { bundle, goSources } from "./bundle.js";
import { readSettings } from "./settings.js";

const settings = readSettings();
const watched = [settings.build?.watch_dir ?? "src"].flat();
const { sources } = await bundle(settings, { write: false });

for (const path of new Set([...sources, ...goSources().map(dirname)])) {
  // The example imports Synod's own packages from the module around it.
  if (path.startsWith("..")) continue;
  if (watched.every((folder) => relative(folder, path).startsWith("..")))
    console.warn(
      `Warning: wrangler ignores changes to "${path}". Add it to watch_dir in wrangler.toml.`,
    );
}
