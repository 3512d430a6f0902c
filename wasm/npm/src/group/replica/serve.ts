// Answers the requests that callers and peers send to an object.
//
// A peer dials /peer, and a new object asks for /identity. A caller names its request in the
// parameter `op`, whatever the path is. It uses /identity too, on which no package ever acts.

import { loadPool } from "../../pool";
import { ORIGIN } from "../common/address";
import { UNSENT } from "../common/doubt";
import {
  GroupError,
  otherKind,
  RESTART_AFTER_DESTROY,
  Retry,
  SensitiveError,
  toResponse,
  unsupportedPackage,
} from "../common/errors";
import {
  failure,
  type Outcome,
  type Parcel,
  success,
  unwrapExact,
  unwrapJson,
  wrap,
} from "../common/outcome";
import { fromBase64, pack, toBase64 } from "../common/parts";
import { type Paths, parsePaths } from "../common/places";
import { slotAfterRestore } from "../common/slots";
import { slotsOf } from "../common/wire";
import type { Machine } from "../machine/machine";
import { checkTime, type Proposal } from "./admission";
import type { Identity } from "./bootstrap";
import { catchUpSound, checkOwner, requireSound } from "./refusal";
import { report } from "./report";
import { checkKeepsSnapshot, fromBackup, makeSeed, salvage } from "./seed";
import type { Site } from "./site";

function rebuild(site: Site, votes: string[] | null): Machine {
  const machine = salvage(site.store, site.code, votes ?? []);
  if (machine.ledger.used) return machine;
  throw new GroupError("refused", `replica ${site.node} has no data`);
}

/** Tests a recovery. Returns each replica's number of finished moves, and any new version. */
function rehearse(site: Site, votes: string[], acceptNewFormat: boolean) {
  if (!acceptNewFormat) checkKeepsSnapshot(site.store, site.code, site.node);
  const machine = rebuild(site, votes);
  machine.save();
  machine.code.checkNothingOmitted("a recovery");
  const { ledger, savesAs, version } = machine;
  const finished = ledger.paths.map((path, node) => (node === ledger.moving ? 0 : path.length));
  return { finished, rise: savesAs > version ? savesAs : 0 };
}

/** The input is the three founders, followed by the votes of other replicas. */
async function createSeed(site: Site, input: string[], acceptNewFormat: boolean) {
  const [founders, votes] = [input.slice(0, 3), input.slice(3)];
  await loadPool();
  site.checkFrozen(founders);
  // A deploy may have followed the rehearsal.
  if (!acceptNewFormat) checkKeepsSnapshot(site.store, site.code, site.node);
  const machine = salvage(site.store, site.code, votes);
  const seed = makeSeed(founders, machine);
  machine.code.checkNothingOmitted("a recovery");
  return toBase64(seed);
}

/** Gives the state of a frozen group to its plain object. Returns that object's refusal, if any. */
async function moveOut(site: Site, [disk, votes]: [string, string[]]) {
  const { store, code } = site;
  site.checkStopped(disk);
  const machine = salvage(store, code, votes);
  if (!machine.ledger.used) return null;

  const [cluster] = store.get("founders")!;
  try {
    await code.effects!.succession.moveOut(site, cluster!, machine.code.save(machine.savesAs));
    return null;
  } catch (error) {
    // After any other error, the plain object may have taken the state.
    if (error instanceof GroupError) return { code: error.code, message: error.message };
    throw error;
  }
}

/** The requests with which a caller operates one object. Their input and output are JSON. */
export const OPERATIONS = {
  status: (site: Site, _: null, hint: Paths) => report(site, hint),
  trace: (site: Site, _: null) => site.awake?.recorder.latest ?? site.store.get("trace") ?? [],
  disk: (site: Site, _: null) => site.store.disk,
  /** Describes the storage, with its votes for the slots after the given one. */
  holdings({ store, chosen, code }: Site, after: number) {
    const records = store.records().map(({ bytes }) => bytes);
    const votes = records.filter((bytes) => slotsOf(bytes).some(({ slot }) => slot > after));
    return {
      ...{ disk: store.disk, cluster: store.get("founders")?.[0], chosen },
      ...{ snapshot: store.get("snapshot")?.slot ?? 0, replaced: store.get("replaced") ?? [] },
      votes: toBase64(pack(votes)),
      // Package 0.14 sends none of these.
      hasEffects: code.effects !== undefined,
      isFrozen: store.get("frozen") !== undefined,
      isDestroyed: store.get("destroyed") === true,
    };
  },
  salvage: (site: Site, votes: string[] | null) => rebuild(site, votes).export(site.locations),
  rehearse: (site: Site, votes: string[]) => rehearse(site, votes, false),
  freeze: (site: Site, [disk, newDisk]: [string, string]) => site.freeze(disk, newDisk),
  seed: (site: Site, input: string[]) => createSeed(site, input, false),
  rehearseNewFormat: (site: Site, votes: string[]) => rehearse(site, votes, true),
  seedNewFormat: (site: Site, input: string[]) => createSeed(site, input, true),
  /** Tests a backup, and returns the version at which the group would continue. */
  rehearseBackup(site: Site, text: string) {
    const machine = fromBackup(text, site.code, site.places.paths);
    machine.save();
    return machine.version;
  },
  async seedBackup(site: Site, [founders, paths, text]: [string[], Paths, string]) {
    await loadPool();
    site.checkFrozen(founders);
    return toBase64(makeSeed(founders, fromBackup(text, site.code, paths)));
  },
  refound: (site: Site, [founders, seed, replaced]: [string[], string, string[]]) =>
    site.refound(founders, fromBase64(seed), replaced),
  moveOut,
  vacate: (site: Site, [disk, paths]: [string, Paths]) => site.vacate(disk, paths),
  async destroy(site: Site, [disk, paths]: [string, Paths]) {
    // A caller that passes a group's ID must not conclude that the group's data is gone.
    if (site.isInService)
      await site.code.effects?.succession.checkOwner(site).catch((error: unknown) => {
        const hasMovedOut = error instanceof GroupError && error.code === "refused";
        if (!hasMovedOut && !salvage(site.store, site.code, []).ledger.used) throw error;
      });
    site.destroy(disk, paths);
  },
  async erase(site: Site, _: null) {
    if (site.node === 0 && !site.erased && site.store.get("destroyed"))
      await site.code.effects?.succession.release(site);
    await site.erase();
  },
};

export async function serve(request: Request, open: (query: URLSearchParams) => Site) {
  const { origin, pathname, searchParams: query } = new URL(request.url);
  // The Worker may have forwarded a stranger's request, and these routes need no secret.
  if (origin !== ORIGIN)
    return new Response(
      "this object answers only calls from group(), stub() and listen(), not fetch()",
      { status: 404 },
    );

  const op = query.get("op") ?? pathname.slice(1);
  // A caller cancels its other requests once it has an answer, and the runtime would log that error.
  const body = await request.text().catch(() => undefined);
  if (body === undefined) return toResponse(new Retry("the request was canceled"), {});
  let site: Site | undefined;
  let unsent = op === "propose";
  const onSend = () => {
    unsent = false;
  };
  const headers = () => ({
    ...(unsent && { [UNSENT]: "true" }),
    Paths: site ? JSON.stringify(site.places.paths) : "",
    Leader: String(site?.awake?.preferred ?? query.get("to")),
  });
  try {
    if (!query.has("op") && op !== "peer" && op !== "identity")
      throw unsupportedPackage("the caller");
    site = open(query);
    // Only a new instance has the initial state. The caller's retry will create one.
    if (site.erased && op !== "erase") site.ctx.abort(RESTART_AFTER_DESTROY);
    site.noteHints(query.getAll("location"));
    if (op === "peer") return await acceptPeer(site, query);
    if (op === "listen") return (await admitListener(site, query)).listen(headers());
    return new Response(await answer(site, op, query, body, onSend), { headers: headers() });
  } catch (error) {
    if (error instanceof SensitiveError) site?.code.warn(error.message);
    if (error instanceof GroupError || error instanceof Retry)
      return toResponse(error, headers());
    // The storage was deleted under this instance. A new one rejoins the group.
    if (String(error).includes("no such table")) site?.ctx.abort("the storage was deleted");
    throw error;
  }
}

async function answer(
  site: Site,
  op: string,
  query: URLSearchParams,
  body: string,
  onSend: () => void,
) {
  const hint = parsePaths(query.get("paths"));
  if (op === "propose") return propose(site, hint, JSON.parse(body), query.has("first"), onSend);
  if (op === "read") return read(site, hint, JSON.parse(body));
  if (op === "export") {
    const member = await site.wake(hint);
    const { state } = member;
    await catchUpSound(member, Date.now());
    // An empty backup would hide a mistyped name until the day that it is needed.
    if (!state.machine.ledger.used)
      throw new GroupError("refused", `group ${site.address.name} has no data; check its name`);
    // A guest's backup is opaque, so its owner would not see that data is missing.
    const problem = state.code.guest && state.audit.doubt;
    if (problem) throw new GroupError("state", `a backup could lack data, because ${problem}`);
    const backup = state.machine.export(site.locations);
    state.code.checkNothingOmitted("a backup");
    return backup;
  }
  if (op === "erasePlainObject") {
    const succession = site.code.effects?.succession;
    if (!succession) throw otherKind("erasePlainObject()", true);
    const member = await site.wake(hint);
    await catchUpSound(member, 0);
    await succession.erasePlainObject(member, site, JSON.parse(body));
    return "null";
  }
  if (op === "prepareMoveOut") {
    const member = await site.wake(hint);
    await catchUpSound(member, 0);
    await site.code.effects!.succession.prepareMoveOut(member, site);
    return "null";
  }
  if (op === "slotAfterImport")
    return JSON.stringify(site.code.guest ? slotAfterRestore(JSON.parse(body)) : null);
  if (op === "identity") {
    const { store, places } = site;
    site.checkInService();
    const isPlain = store.get("founders") ? undefined : await site.code.effects?.plain.isInUse();
    site.checkInService();
    return JSON.stringify({
      disk: store.disk,
      founders: store.get("founders"),
      paths: places.paths,
      seeds: store.get("usesSeeds") ? "used" : "understood",
      isPlain,
    } satisfies Identity);
  }
  if (!Object.hasOwn(OPERATIONS, op))
    throw new GroupError("outdated", `this object's package does not know the request ${op}`);
  const operation = OPERATIONS[op as keyof typeof OPERATIONS];
  return JSON.stringify((await operation(site, JSON.parse(body) as never, hint)) ?? null);
}

async function propose(
  site: Site,
  hint: Paths,
  proposal: Proposal & { command?: unknown },
  first: boolean,
  onSend: () => void,
): Promise<Outcome> {
  const member = await site.wake(hint);
  const { requests, state, executor } = member;
  proposal.value ??= wrap(proposal.command, "command");
  if (!state.machine.outcomeOf(proposal.id)) checkTime(proposal, first, state);
  // A group whose replicas are all wrong must not log the command, or a rollback would execute it.
  await requireSound(member);
  const succession = site.code.effects?.succession;
  const isImport = proposal.action?.kind === "import";
  if (proposal.call) await succession?.admitCall(member, site);
  else if (proposal.action && "backup" in proposal.action) await checkOwner(site, member);
  const logged = requests.propose(proposal, onSend);
  const outcome = await (executor?.complete(proposal, logged) ?? logged).catch(
    (error: unknown) => {
      if (error instanceof GroupError || error instanceof Retry) throw error;
      return failure(error); // the command is invalid, or versionOf has thrown
    },
  );
  await requireSound(member);
  state.audit.acknowledge();
  if (isImport && outcome === success(undefined)) await succession?.noteImport(member, site);
  return outcome;
}

async function read(site: Site, hint: Paths, body: { query?: unknown; value?: Parcel }) {
  const member = await site.wake(hint);
  const { code, machine } = member.state;
  const now = Date.now();
  await catchUpSound(member, now);
  let { query, value } = body;
  try {
    if (value) query = code.version ? unwrapExact(value) : unwrapJson(value, (p) => code.warn(p));
  } catch (error) {
    return failure(error);
  }
  const outcome = code.query(query, Math.max(now, machine.time), machine.version);
  if (code.guest?.needsReload) site.reload();
  return outcome;
}

/** Only a replica that is up to date takes a listener. */
async function admitListener(site: Site, query: URLSearchParams) {
  const member = await site.wake(parsePaths(query.get("paths")));
  const { requests, executor } = member;
  if (!executor) throw otherKind("listen()", true);
  await requests.catchUp(0);
  await checkOwner(site, member);
  return executor;
}

async function acceptPeer(site: Site, query: URLSearchParams): Promise<Response> {
  const [from, paths] = [Number(query.get("from")), parsePaths(query.get("paths"))];
  const busy = query.get("busy") === "true";
  // Only a peer that is handling a client's request may wake this replica. Otherwise, idle replicas
  // would keep waking each other forever.
  if (!busy && !site.awake) throw new Retry("this replica is asleep");
  const member = await site.wake(paths);
  const [cluster] = site.store.get("founders")!;
  if (query.get("cluster") !== cluster)
    throw new Retry("a recovery has separated these replicas");
  site.places.learn(paths);
  if (site.awake !== member || paths[from]!.length < site.places.paths[from]!.length)
    throw new Retry("the replica has moved");
  if (busy) member.wake();
  return member.links.accept(from, query);
}
