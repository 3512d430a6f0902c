// Hands a group's state back to its plain object, and destroys the group. Like the calls in
// operations.ts, this may crash after any step, and the same call finishes the work.
//
// The replicas stop before the state is read, so no acknowledged write can come after it.

import { GroupError, otherKind } from "../common/errors";
import { NODES } from "../common/places";
import type { Caller } from "./caller";
import { destroy } from "./operations";
import { collectVotes, NO_VOTES, recover } from "./recovery";

function describeReplicas(caller: Caller) {
  return Promise.all(
    NODES.map(async (node) => ({ node, ...(await caller.operate(node, "holdings", NO_VOTES)) })),
  );
}

type Replicas = Awaited<ReturnType<typeof describeReplicas>>;

/** Leaves out the replicas that are empty, and those whose data a recovery has superseded. */
function withData(replicas: Replicas): Replicas {
  const replaced = replicas.flatMap(({ replaced }) => replaced);
  return replicas.filter(({ cluster, disk }) => cluster && !replaced.includes(disk));
}

/** Throws while the group is still running, if the move cannot succeed. */
async function prepare(caller: Caller, replicas: Replicas): Promise<void> {
  for (const { node, hasEffects } of replicas) {
    if (hasEffects === undefined)
      throw new GroupError(
        "outdated",
        `replica ${node} runs package 0.14; finish the deploy first`,
      );
    if (!hasEffects) throw otherKind("moveOut()", true);
  }
  await caller.checkOwner();

  const clusters = new Set(withData(replicas).map(({ cluster }) => cluster));
  if (clusters.size > 1)
    throw new GroupError(
      "refused",
      "a recovery has separated the replicas; repeat that call of recover first",
    );

  // Asking a group that does not exist would create it, and a frozen one cannot answer.
  const exists = clusters.size > 0;
  const hasBegun = replicas.some(({ isFrozen }) => isFrozen);
  if (exists && !hasBegun) await caller.prepareMoveOut();
}

async function handBack(caller: Caller, frozen: Replicas): Promise<void> {
  const [base, ...others] = withData(frozen).sort((a, b) => b.chosen - a.chosen);
  if (!base) return;

  const { votes } = await collectVotes(caller, base, others, base.chosen);
  const refusal = await caller.operate(base.node, "moveOut", [base.disk, votes]);
  if (!refusal) return;

  // The plain object is unchanged, so the group must go on.
  await recover(caller, base.node, {});
  throw new GroupError(refusal.code, refusal.message);
}

export async function moveOut(caller: Caller): Promise<void> {
  // Any replica may be the only one that knows of another's move.
  await Promise.all(NODES.map((node) => caller.operate(node, "disk", null)));
  const replicas = await describeReplicas(caller);
  await prepare(caller, replicas);

  for (const { node, disk, isDestroyed } of replicas)
    if (!isDestroyed) await caller.operate(node, "freeze", [disk, crypto.randomUUID()]);
  await handBack(caller, await describeReplicas(caller));
  await caller.closeName();
  await destroy(caller);
}
