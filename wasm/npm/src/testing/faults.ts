// The faults that a run injects. Each name completes a line in the report of a failed run.

import type { SimulatedObject } from "./object";
import type { Trial } from "./trial";

export type Faults = Record<string, (trial: Trial, object: SimulatedObject) => unknown>;

function isolateFromPeers({ platform }: Trial, { name }: SimulatedObject): void {
  platform.network.heal();
  for (const peer of platform.objects()) {
    platform.network.cut(name, peer.name);
    platform.network.cut(peer.name, name);
  }
}

/**
 * Random crashes almost never expose a vote that left before it was durable, because the leader
 * still has the command. The voters must forget it, and then continue without the leader.
 */
async function crashVoters(trial: Trial): Promise<void> {
  const { platform, callers } = trial;
  platform.network.heal();
  // Wait for a quiet moment, or other pending writes would happen to hold the votes back.
  callers.pausedUntil = platform.scheduler.now + 2500;
  await callers.propose(1500);
  await platform.sleep(1000);
  const usual = platform.commitMs;
  let leader: SimulatedObject | undefined;
  platform.commitMs = (name) => {
    leader ??= platform.object(name); // the leader writes first
    return name === leader.name ? 1 : 2000;
  };
  await callers.propose(1000);
  platform.commitMs = usual;
  if (!leader) return;
  for (const object of trial.objects) if (object !== leader) object.evict();
  isolateFromPeers(trial, leader);
  await callers.propose(5000);
}

/**
 * Leaves a deposed leader with votes for more slots than its successor fills, and then lets it take
 * part in the next election. That brings back entries whose predecessors were never chosen.
 */
export async function reviveOldVotes(trial: Trial): Promise<void> {
  const { platform, callers, objects } = trial;
  const { network } = platform;
  network.heal();
  callers.pausedUntil = platform.scheduler.now + 6000;
  const { leader = 0 } = await callers.group.status();
  const old = objects[leader]!;
  const others = objects.filter((object) => object !== old);
  isolateFromPeers(trial, old);
  for (const { name } of others) network.cut("burst", name);
  const burst = () => Promise.all(Array.from({ length: 12 }, () => callers.propose(300)));
  await platform.spawn({ name: "burst", skewMs: 0 }, burst);
  network.isolate(old.name);
  await callers.propose(5000);
  network.heal();
  network.isolate(trial.random.pick(others).name);
  for (const object of objects) object.evict();
  await callers.propose(5000);
}

/** Most faults end within seconds. This one lasts, so that a slow leader has time to hand over. */
async function slowDown({ platform, random }: Trial, { name }: SimulatedObject): Promise<void> {
  platform.network.heal();
  platform.network.slowDown(name, random.pick([400, 1000, 3000]), random.pick([2000, 10_000]));
  // The next fault may strike before, during or after the hand-over.
  await platform.sleep(2000 + random.below(5000));
}

export const FAULTS: Faults = {
  evict: (_, object) => object.evict(),
  "silently evict": (_, object) => object.evict({ silently: true }),
  "start a second instance of": ({ platform, random }, object) => {
    const old = object.instance;
    object.replace();
    platform.scheduler.after(random.below(10_000), () => old?.stop());
  },
  "break the connections of": (_, object) => {
    for (const connection of object.instance?.connections ?? []) connection.sever();
  },
  isolate: ({ platform }, object) => {
    platform.network.heal();
    platform.network.isolate(object.name);
  },
  "separate its peers from": isolateFromPeers,
  "cut one outgoing link of": (trial, object) =>
    trial.platform.network.cut(object.name, trial.random.pick(trial.objects).name),
  "gradually delay the links of": slowDown,
  "restrict one caller to": ({ platform, objects }, object) => {
    for (const other of objects)
      if (other !== object) platform.network.cut("caller 0", other.name);
  },
  "change the clock of": ({ random }, object) => {
    object.skewMs = random.below(2000) - 1000;
  },
  "pause the calls to the group of": async (trial) => {
    const ms = trial.random.pick([3000, 3500, 5000, 15_000]) + trial.random.below(500);
    trial.callers.pausedUntil = trial.platform.scheduler.now + ms;
    await trial.platform.sleep(ms);
  },
  "crash the voters of a command in the group of": crashVoters,
};
