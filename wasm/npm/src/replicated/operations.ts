// The calls that change a group in several steps: import, destroy, recover and move. The caller or
// an object may crash after any step. The group is safe at each of them, and the same call finishes
// the work.

import { PATIENCE_MS } from "./address";
import { readBackup, writeBackup } from "./backup";
import type { Caller } from "./caller";
import { digest } from "./digest";
import { GroupError, UnavailableError } from "./errors";
import { locate, reports } from "./inspect";
import { NODES, type Paths } from "./places";
import type { Report } from "./report";

/** A piece fits in an entry even if each character takes three bytes. */
const PIECE_CHARACTERS = 20_000;
const PIECES_AT_ONCE = 16;
/** Requests and responses list all moves, so their number is limited. */
const MAX_MOVES = 32;
const POLL_MS = 200;

/** Sends the backup through the log in pieces. One last entry then replaces the state. */
export async function importBackup(caller: Caller, given: string): Promise<void> {
  const parsed = readBackup(given);
  const whole = writeBackup(parsed);
  const [backup, pieces] = [digest(whole), Math.ceil(whole.length / PIECE_CHARACTERS)];
  const stage = (index: number) => {
    const text = whole.slice(index * PIECE_CHARACTERS, (index + 1) * PIECE_CHARACTERS);
    return caller.act({ kind: "stage", backup, index, text }, parsed.version);
  };
  const indexes = Array.from({ length: pieces }, (_, i) => i);
  while (indexes.length) await Promise.all(indexes.splice(0, PIECES_AT_ONCE).map(stage));
  await caller.act({ kind: "rehearse", backup, pieces }, parsed.version);
  await caller.act({ kind: "import", backup, pieces }, parsed.version);
}

/** Lists the objects that have held a replica, from the newest to the first. */
function objectsOf(paths: Paths, node: number): { node: number; path: readonly string[] }[] {
  const path = paths[node]!;
  return [path, ...path.map((_, i) => path.slice(0, -1 - i))].map((path) => ({ node, path }));
}

function disksOf(caller: Caller): Promise<string[]> {
  return Promise.all(NODES.map((node) => caller.operate(node, "disk", null)));
}

/**
 * Marks every object as destroyed before it erases any. Otherwise an erased object would look like
 * one that has lost its storage, and the others would repair it.
 */
export async function destroy(caller: Caller): Promise<void> {
  await disksOf(caller); // learns of all moves
  const { paths } = caller.route.places;
  const objects = NODES.flatMap((node) => objectsOf(paths, node));
  // The first objects go last, because a repeated call finds the others through them.
  objects.sort((a, b) => b.path.length - a.path.length);
  const disks = await Promise.all(objects.map((o) => caller.operate(o.node, "disk", null, o)));
  await Promise.all(
    objects.map((o, i) => caller.operate(o.node, "destroy", [disks[i]!, paths], o)),
  );
  for (const object of objects) await caller.operate(object.node, "erase", null, object);
}

function isAhead(other: Report, survivor: Report): boolean {
  // A replica whose state differs may be unable to catch up, and may still be the right one.
  if (survivor.disputed) return false;
  if (other.current && !survivor.current) return true;
  // A replica that does not vote has only a copy of the chosen entries, and lacks the last votes.
  return (other.votes && !survivor.votes) || (other.chosen ?? 0) > (survivor.chosen ?? 0);
}

/** Stops all three replicas, and then starts a new cluster from the survivor's storage. */
export async function recover(caller: Caller, survivor: number): Promise<void> {
  const before = await locate(caller);
  const disks = await disksOf(caller);
  const own = await caller.operate(survivor, "status", null);
  const ahead = before.findIndex((other, node) => node !== survivor && isAhead(other, own));
  if (ahead >= 0)
    throw new GroupError(
      "refused",
      `replica ${ahead} may have newer data than replica ${survivor}`,
    );
  await caller.operate(survivor, "salvage", null); // fails now if the state is unusable

  const founders = NODES.map(() => crypto.randomUUID());
  const freeze = (node: number) =>
    caller.operate(node, "freeze", [disks[node]!, founders[node]!]);
  const health = (node: number) => Number(before[node]!.votes ?? -1);
  const others = NODES.filter((node) => node !== survivor).sort((a, b) => health(a) - health(b));
  await freeze(others[0]!);
  // The group may still be working. From now on every majority includes the survivor, so once it
  // has caught up, it has every command that is ever acknowledged.
  const hasMajority = own.current || (before[others[1]!]!.settled && !own.disputed);
  if (hasMajority && !(await caller.operate(survivor, "status", null)).current)
    throw new UnavailableError(`replica ${survivor} could not catch up; call recover() again`);
  await freeze(others[1]!);
  await freeze(survivor);

  const seed = await caller.operate(survivor, "seed", founders);
  // The survivor goes first, so that it has the newest data if this call has to be repeated.
  for (const node of [survivor, ...others])
    await caller.operate(node, "refound", [founders, seed]);
  await reports(caller); // wakes the replicas, which set their alarms
}

/**
 * Records the replica's new object in the log. The old object then stops, and the new one joins in
 * the same way as an object that has lost its storage.
 */
export async function move(caller: Caller, node: number, location: string): Promise<void> {
  const { places } = caller.route;
  const weak = (await locate(caller)).findIndex((other, n) => n !== node && !other.settled);
  const current = places.paths[node]!;
  const path = current.at(-1) === location ? [...current] : [...current, location];
  // A call that only finishes a move takes no vote away.
  if (weak >= 0 && path.length > current.length)
    throw new GroupError("refused", `replica ${weak} must be reachable and vote during the move`);
  if (path.length > MAX_MOVES)
    throw new GroupError("refused", `a replica can move at most ${MAX_MOVES} times`);
  await caller.operate(node, "disk", null, { path }); // fails now if the location is unusable
  await caller.act({ kind: "move", node, path });
  places.learn(places.paths.with(node, path));

  const deadline = Date.now() + caller.timeoutMs;
  while (!(await caller.operate(node, "status", null)).settled) {
    if (Date.now() > deadline)
      throw new UnavailableError(`replica ${node} is still catching up; call move() again`);
    await new Promise((resume) => setTimeout(resume, POLL_MS));
  }
  await caller.act({ kind: "moved", node, path });

  const [, ...former] = objectsOf(places.paths.with(node, path), node);
  const vacated = former.map(async (object) => {
    const options = { ...object, timeoutMs: PATIENCE_MS };
    const disk = await caller.operate(node, "disk", null, options);
    await caller.operate(node, "vacate", [disk, places.paths], options);
  });
  // An unreachable object is a common reason for a move. Its data stays until a later call.
  await Promise.allSettled(vacated);
}
