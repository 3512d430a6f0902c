import { type Config, type LogRecord, type Output, Replica } from "@synodlab/synod";
import { equal, fails, holds } from "./claim.js";
import { Cluster, diskId, FOUNDERS } from "./cluster.js";

export async function logSurvivesCrashesSnapshotsAndDiskLoss(seed: number): Promise<void> {
  const c = new Cluster(seed);
  for (const node of [0, 1, 2]) await c.start(node);
  c.propose(20);
  const { node: away } = c.leader();
  c.up.delete(away);
  c.propose(60);
  await c.start(away);
  c.settle();
  holds(c.supplied, "the old leader got entries that had left memory");

  // Take snapshots while slots are in flight, and then simulate a power failure.
  for (const m of c.up.values()) {
    for (let i = 0; i < 3; i++) {
      c.propose(20 + c.random(8));
      c.snapshot(m);
    }
    holds(m.disk.records[0]!.index > 1, "the log was cut");
  }
  for (const node of [0, 1, 2]) await c.start(node);
  c.settle();

  c.disks[2] = { id: diskId(9), records: [] };
  await c.start(2);
  c.settle();
  const { replica: fresh } = c.up.get(2)!;
  holds(c.installed && !fresh.status.votes, "a new disk learns by a snapshot, and has no vote");
  const { era } = fresh.status;
  const voters = { ...FOUNDERS, 2: diskId(9) };
  c.until("a change", () => !c.leader().replica.reconfigure(era, voters).refused);
  equal(c.leader().replica.status.settled, era, "a proposed change is not settled");
  c.propose(20);
  c.settle();
  c.until("the change is settled", () => fresh.status.settled === era + 1);
  equal(fresh.status.voters, voters, "voters");
  equal(c.leader().replica.reconfigure(era, voters), { refused: "stale" }, "an old era");
  c.up.delete(0); // from here on, every majority needs the node with the new disk
  await c.start(2);
  c.settle();

  const leader = c.leader();
  for (const confirmed of [true, false]) {
    const read = leader.replica.read(c.now);
    holds(!read.refused, "the leader takes a read");
    const ended = c.until("a read ends", () => leader.reads.shift());
    equal(ended, { round: read.round, confirmed }, "a read, with a quorum and without");
    c.up.delete(3 - leader.node);
  }
}

export async function outdatedAndForeignSnapshotsLoseNoCommand(): Promise<void> {
  const c = new Cluster(1);
  for (const node of [0, 1, 2]) await c.start(node);
  c.propose(20);
  c.settle();
  const m = c.up.get(0)!;
  c.snapshot(m);
  const delayed = m.disk.snapshot!;
  const foreign = {
    founders: [7, 8, 9].map(diskId),
    checkpoint: { ...delayed.checkpoint, slot: 1000 },
    state: [],
  };

  c.propose(20);
  c.settle();
  const executed = [...m.state];
  for (const to of [0, 1, 2])
    for (const snapshot of [delayed, delayed, foreign]) c.offers.push({ to, snapshot });
  c.until("all snapshots have arrived", () => !c.offers.length);
  for (const node of [0, 1, 2]) await c.start(node);
  c.settle();
  equal(c.up.get(0)!.state.slice(0, executed.length), executed, "the earlier commands");

  // A program that skips the comparison is told that its state is wrong.
  await fails(() => c.up.get(1)!.replica.installed(delayed.checkpoint), /was drained/);
}

export async function replicaWaitsForItsDiskAndRefusesMisuse(): Promise<void> {
  const config = { node: 0, disk: diskId(0), founders: [diskId(0)], records: [], now: 5 };
  const open = (other: Partial<Config>) => Replica.open({ ...config, ...other });
  const r = await open({});
  const records: LogRecord[] = [];
  const persist = () => {
    records.push(...r.drain().write);
    r.persisted(records.length);
  };
  const command = { client: 1, seq: 1, data: new Uint8Array(64 << 10) };
  equal(r.propose(command), { refused: "electing" }, "before an election");
  await fails(() => r.checkpoint(), /nothing is chosen/);
  r.tick(5000);
  for (let i = 0; i < 3; i++) persist();

  const stranger = await open({ node: 1, disk: diskId(1), founders: FOUNDERS });
  stranger.tick(5000);
  const { bytes } = stranger.drain().send[0]!;
  await fails(() => r.step(bytes, 5000), /^SynodError: .*not from this cluster/);
  await fails(() => stranger.step(bytes, 5000), /for another node/);
  await fails(() => stranger.step(bytes.subarray(0, 30), 5000), /^SynodError: step/);
  await fails(() => r.step("x" as never, 5000), /message must be a Uint8Array/);
  await fails(() => r.tick(Number.NaN), /now must be a time/);
  await fails(() => r.tick(1), /one clock/);
  await fails(() => r.persisted(99), /record that was drained/);
  await fails(() => r.propose({ ...command, client: 0 }), /client must be an integer from 1/);
  await fails(() => r.reconfigure(1, {}), /no voters/);
  await fails(() => r.installed({ slot: 1, bytes: records[0]!.bytes }), /not a Snapshot/);
  equal(
    r.propose({ ...command, data: new Uint8Array(2 << 20) }),
    { refused: "too large" },
    "size",
  );

  equal(r.propose(command), { slot: 1 }, "a command after all that");
  records.push(...r.drain().write);
  equal(r.status.chosen, 0, "chosen before the disk has it");
  persist();
  const { chosen, fates } = r.drain();
  equal(fates, [{ slot: 1, client: 1, seq: 1, outcome: "decided" }], "fates");
  const peer = { node: 1, life: 1, first: 2, last: 2 };
  await fails(() => r.supply(peer, () => chosen[0]?.bytes), /entry of the requested slot/);
  for (const record of records) {
    const supplyFromLog = () => r.supply({ ...peer, first: 1 }, () => record.bytes);
    await fails(supplyFromLog, /not the chosen entry/);
  }
  const checkpoint = r.checkpoint();
  equal(r.snapshotted(checkpoint), 1, "first record while the header is not durable");
  persist();
  equal(r.snapshotted(checkpoint), records.length, "first record afterwards");
  r.propose({ ...command, seq: 2 });
  const early = r.checkpoint();
  persist();
  equal(r.snapshotted(early), records.length - 2, "first record while a vote is in no snapshot");
  r.drain();
  await fails(() => r.installed(early), /slot 2 was drained/);

  await fails(() => open({ node: 16 }), /node must be an integer from 0 to 15/);
  await fails(() => open({ disk: "a" }), /disk must be a random UUID/);
  await fails(() => open({ records: undefined as never }), /records must be/);
  await fails(() => open({ window: 100 }), /power of two/);
  await fails(() => open({ records, disk: diskId(7) }), /log was written with a different/);
  await fails(() => open({ records: records.slice(1) }), /record 1 is missing/);
  await fails(() => open({ records: records.toSpliced(1, 1) }), /record 2 is missing/);
  await fails(() => open({ checkpoint }), /checkpoint was given without records/);
}

/**
 * A leader with a full window proposes a new slot whenever an old one is chosen, before its
 * followers know that. Time stands still here, so no retransmission can make up for a dropped slot.
 */
export async function fullWindowNeedsNoRetransmissions(): Promise<void> {
  const [window, commands] = [4, 40];
  const config = { founders: FOUNDERS, records: [], window, now: 0 };
  const replicas = await Promise.all(
    FOUNDERS.map((disk, node) => Replica.open({ ...config, node, disk })),
  );
  const flying: Output["send"] = [];
  const drain = (replica: Replica) => {
    const { send, write } = replica.drain();
    flying.push(...send);
    if (!write.length) return;
    replica.persisted(write.at(-1)!.index);
    drain(replica);
  };
  let now = 0;
  const deliverOne = () => {
    const { to, bytes } = flying.shift()!;
    replicas[to]!.step(bytes, now);
    drain(replicas[to]!);
  };
  let leader: Replica | undefined;
  for (; !leader; leader = replicas.find((r) => r.status.role === "leader")) {
    now += 10;
    for (const replica of replicas) {
      replica.tick(now);
      drain(replica);
    }
    while (flying.length) deliverOne();
  }

  let seq = 0;
  do {
    while (seq < commands && !leader.propose({ client: 1, seq, data: Uint8Array.of() }).refused) {
      seq++;
      drain(leader);
    }
    deliverOne();
  } while (flying.length);
  equal(leader.status.chosen, commands, "chosen slots");
}
