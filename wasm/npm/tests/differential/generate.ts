// Prints a Worker with a random class for each seed. The arguments are the first seed, the number of
// seeds, and the number of the release. The classes of odd seeds are async.

import { Random } from "../../src/testing/random";
import { program } from "./classes";
import { SENDS } from "./statements";

const [first = 0, count = 0, release = 0] = process.argv.slice(2).map(Number);
const programs = Array.from({ length: count }, (_, i) => {
  const seed = first + i;
  return `${seed}: ${program(new Random(2 * seed + release), release, seed % 2 === 1)}`;
});

console.log(`import { DurableObject, env as importedEnv } from "cloudflare:workers";
import { createWorker, distinct, mutate, show, showError, showMessage } from "./worker.js";

class Sender extends DurableObject {
  objects = this.env.OBJECTS;
  send() { return Promise.all([${SENDS}]).then((sent) => sent.length); }
}
const { Locks, handler } = createWorker(DurableObject, Sender, { ${programs.join(",\n")} });
export { Locks, handler as default };`);
