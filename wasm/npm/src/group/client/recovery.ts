// Rebuilds a group without a majority, from the storage of its objects or from a backup. Like the
// calls in operations.ts, these may crash after any step, and the same call finishes the work.
//
// Until a move has finished, the replica's data may be only in the object that it has left.

import { ATTEMPT_MS } from "../common/address";
import { GroupError, UnavailableError } from "../common/errors";
import { NODES, objectsOf } from "../common/places";
import type { Caller } from "./caller";
import { locate, reports } from "./inspect";

export const NO_VOTES = Number.MAX_SAFE_INTEGER;
/** How often a survivor is asked whether it has reached its peers' snapshots, and the pause. */
const [MAX_POLLS, POLL_MS] = [10, 150];

interface Options {
  lost?: readonly number[];
  acceptNewFormat?: boolean;
}

/** An object and its disk ID. Without a `path`, it is the one that holds the replica now. */
interface Holder {
  node: number;
  path?: readonly string[];
  disk: string;
}

/** Describes the objects that a replica has left. A silent one has no `holdings`. */
function findFormer(caller: Caller, node: number) {
  const [, ...former] = objectsOf(caller.route.places.paths, node);
  return Promise.all(
    former.map(async (object) => {
      const options = { ...object, timeoutMs: ATTEMPT_MS };
      const asked = caller.operate(node, "holdings", NO_VOTES, options);
      return { ...object, holdings: await asked.catch(() => undefined) };
    }),
  );
}

type Former = Awaited<ReturnType<typeof findFormer>>;

/** Selects the former objects of a cluster. A recovery has superseded those of any other. */
function inCluster(cluster: string | undefined, former: Former) {
  return former.flatMap(({ holdings, ...object }) =>
    cluster && holdings?.cluster === cluster ? [{ ...object, ...holdings }] : [],
  );
}

/** Lists a replica's objects, starting with the one that has its newest snapshot. */
async function findOwn(caller: Caller, node: number, former: Former) {
  const holdings = await caller.operate(node, "holdings", NO_VOTES);
  const current: Holder & typeof holdings = { node, ...holdings };
  const cluster = current.cluster ?? former.find((o) => o.holdings?.cluster)?.holdings?.cluster;
  const rank = (o: typeof current) => (o.cluster ? o.snapshot : -1);
  const all: (typeof current)[] = [current, ...inCluster(cluster, former)];
  return all.sort((a, b) => rank(b) - rank(a));
}

/**
 * Returns the votes of the `others` for the slots after `known`, which is a slot that the `base`
 * knows to be chosen. It throws unless they answer, and hold nothing else that the base lacks.
 * Its advice repeats the replicas that are already `lost`, which the next call must list again.
 */
export async function collectVotes(
  caller: Caller,
  base: Holder,
  others: Holder[],
  known: number,
  lost: readonly number[] = [],
) {
  const ask = async (object: Holder, after: number) => {
    const holdings = await caller.operate(object.node, "holdings", after, object);
    if (holdings.disk === object.disk) return holdings;
    throw new GroupError("refused", `another operation has changed replica ${object.node}`);
  };
  const all = await Promise.all(others.map((object) => ask(object, known)));
  let own = await ask(base, NO_VOTES);
  // Even in a healthy group, a follower may learn only from the next heartbeat that the last slots
  // of a new snapshot are chosen.
  const newest = Math.max(...all.map((o) => (o.cluster === own.cluster ? o.snapshot : 0)));
  for (let i = 0; i < MAX_POLLS && Math.max(known, own.chosen) < newest; i++) {
    await new Promise((resume) => setTimeout(resume, POLL_MS));
    own = await ask(base, NO_VOTES);
  }
  const chosen = Math.max(known, own.chosen);
  const votes = all.flatMap(({ cluster, disk, snapshot, votes }, i) => {
    if (!cluster || own.replaced.includes(disk)) return [];
    if (cluster === own.cluster && snapshot <= chosen) return [votes];
    const { node } = others[i]!;
    throw new GroupError(
      "refused",
      `replica ${node} may have newer data than replica ${base.node}; ` +
        `recover from that one, or discard its data with { lost: [${[...lost, node].join(", ")}] }`,
    );
  });
  return { votes, chosen };
}

/** Returns a backup of what one replica has stored. */
export async function exportFrom(caller: Caller, node: number): Promise<string> {
  // An object that was unreachable during its move does not know of it, so ask the others too.
  await Promise.allSettled(
    NODES.map((n) => caller.operate(n, "disk", null, { timeoutMs: ATTEMPT_MS })),
  );
  const former = await findFormer(caller, node);
  // Usually the replica's current object has all its data.
  if (!former.some((o) => o.holdings?.cluster)) return caller.operate(node, "salvage", null);
  const [base, ...others] = await findOwn(caller, node, former);
  const { votes } = await collectVotes(caller, base!, others, base!.chosen);
  return caller.operate(node, "salvage", votes, base);
}

/** Finds the objects of a replica. A `lost` one contributes no data, and need not answer. */
async function findObjects(caller: Caller, node: number, lost: boolean) {
  const asked = caller.operate(node, "disk", null);
  const disk = await (lost ? asked.catch(() => "") : asked);
  return { node, disk, former: lost ? [] : await findFormer(caller, node) };
}

/**
 * Stops the replicas, and then starts a new cluster from the survivor's storage and the later votes
 * of the others.
 */
export async function recover(caller: Caller, survivor: number, options: Options) {
  const { lost = [], acceptNewFormat } = options;
  const rehearseOp = acceptNewFormat ? "rehearseNewFormat" : "rehearse";
  const seedOp = acceptNewFormat ? "seedNewFormat" : "seed";
  const before = await locate(caller); // also lets the survivor catch up, if it can
  const surveys = NODES.map((node) => findObjects(caller, node, lost.includes(node)));
  const [replicas, [first, ...own]] = await Promise.all([
    Promise.all(surveys),
    // Do not wait for a lost replica, because an evicted survivor forgets which slots are chosen.
    surveys[survivor]!.then(({ former }) => findOwn(caller, survivor, former)),
  ]);
  const base = first!;
  const others = replicas.filter(({ node, disk }) => node !== survivor && disk);
  if (!others.length)
    throw new UnavailableError(
      `a group needs two objects; wait for another one, or import export({ from: ${survivor} }) ` +
        "into a new group, which may lack recent commands, and stop using this group",
    );
  const sources: Holder[] = [
    ...others.filter(({ node }) => !lost.includes(node)),
    ...others.flatMap(({ former }) => inCluster(base.cluster, former)),
    ...own,
  ];

  // Try everything first, so that a refusal leaves the group running.
  const trial = await collectVotes(caller, base, sources, base.chosen, lost);
  const { finished, rise } = await caller.operate(survivor, rehearseOp, trial.votes, base);
  for (const { node, path, holdings } of replicas.flatMap(({ former }) => former))
    if (!holdings && path.length >= finished[node]!)
      throw new UnavailableError(
        `replica ${node} has not finished its move, and its old object does not answer`,
      );
  if (rise && !others.some(({ node }) => (before[node]!.classVersion ?? 0) >= rise))
    throw new GroupError(
      "refused",
      `the recovery would raise the version, so a second object must run version ${rise}`,
    );

  const founders = NODES.map(() => crypto.randomUUID());
  for (const object of new Set<Holder>([...others, ...sources, base]))
    await caller.operate(object.node, "freeze", [object.disk, founders[object.node]!], object);
  // Only now is the evidence final, because a frozen object cannot change.
  const { votes } = await collectVotes(caller, base, sources, trial.chosen, lost);
  const seed = await caller.operate(survivor, seedOp, [...founders, ...votes], base);
  const disks = replicas.map(({ disk }) => disk);
  // The survivor goes first, so that it has the newest data if this call has to be repeated.
  for (const node of [survivor, ...others.map((other) => other.node)])
    await caller.operate(node, "refound", [founders, seed, disks]);
  await reports(caller); // wakes the replicas, which set their alarms
}

/**
 * Stops the replicas, and then starts a new cluster from a backup. It does not go through the log,
 * so it also works if the replicas have halted or disagree. No call can run between the two states.
 */
export async function replaceWithBackup(
  caller: Caller,
  backup: string,
  hasEffects: boolean,
): Promise<void> {
  const before = await locate(caller);
  const disks = await Promise.all(NODES.map((node) => caller.operate(node, "disk", null)));

  // Try everything first, so that a refusal leaves the group running.
  const version = await caller.operate(0, "rehearseBackup", backup);
  if (before.filter(({ classVersion = 0 }) => classVersion >= version).length < 2)
    throw new GroupError("refused", `a second object must run version ${version} for the import`);
  // Only a backup with SQL data needs a version that a class from `replicate` can lack.
  const outdated = before.findIndex(({ classVersion = version }) => classVersion < version);
  if (hasEffects && outdated >= 0)
    throw new GroupError(
      "refused",
      `replica ${outdated} runs package 0.14, which would halt at SQL data; finish the deploy first`,
    );

  const founders = NODES.map(() => crypto.randomUUID());
  for (const node of NODES) await caller.operate(node, "freeze", [disks[node]!, founders[node]!]);
  const { paths } = caller.route.places;
  const seed = await caller.operate(0, "seedBackup", [founders, paths, backup]);
  for (const node of NODES) await caller.operate(node, "refound", [founders, seed, disks]);
  await reports(caller); // wakes the replicas, which set their alarms
}
