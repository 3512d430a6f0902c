// The caller's side of the requests in ../replica/serve.ts.

import { type Address, ATTEMPT_MS, type Fields, randomId } from "../common/address";
import type { Doubt } from "../common/doubt";
import { checkSize, type Id, MAX_ENTRY_BYTES } from "../common/entry";
import { bodyOf, GroupError, Retry } from "../common/errors";
import { type Outcome, type Parcel, resultOf, wrap } from "../common/outcome";
import { toBytes } from "../common/parts";
import { Places, UNMOVED } from "../common/places";
import { closeName, exportPlainObject, type PlainBackup, PlainObject } from "../common/plain";
import { SMALL_OUTCOME } from "../machine/memory";
import { isSpilled } from "../machine/spill";
import type { Proposal } from "../replica/admission";
import type { OPERATIONS } from "../replica/serve";
import { type Attempt, call } from "./call";
import { Route } from "./route";

/** The number of outcomes that one command confirms, and that may wait for a command to do so. */
const MAX_CONFIRMED = 32;
const MAX_UNCONFIRMED = 256;
/** How long a call looks for a large result that the first replica lacks. */
const SEARCH_MS = 1500;

type Operations = typeof OPERATIONS;
type ProposalOptions = Pick<Proposal, "key" | "action" | "needs">;

export function newId(): Id {
  return [randomId(), randomId()];
}

/** Reports whether JSON says the same as the exact encoding, so that a request needs only one. */
function isJson({ json, exact }: Parcel): boolean {
  return json === exact && json !== undefined;
}

function prepare(value: unknown, name: string): Parcel {
  const parcel = wrap(value, name);
  // The replica checks the size in the encoding that it uses.
  const [shortest = ""] = [parcel.json, parcel.exact].sort((a, b) => a!.length - b!.length);
  checkSize(toBytes(shortest));
  return parcel;
}

function writeProposal(proposal: Proposal): string {
  const { value, ...fields } = proposal;
  if (!isJson(value)) return JSON.stringify(proposal);
  return `${JSON.stringify(fields).slice(0, -1)},"command":${value.json}}`;
}

export class Caller {
  private address: Address;

  constructor(
    address: Address,
    readonly route: Route,
    readonly timeoutMs: number,
  ) {
    this.address = address.with(route.places);
  }

  get name(): string {
    return this.address.name;
  }

  /** Returns a caller that remembers nothing, and so knows only moves that the replicas confirm. */
  withNewRoute(timeoutMs = this.timeoutMs): Caller {
    return new Caller(this.address, new Route(), timeoutMs);
  }

  async propose(command: unknown, options: ProposalOptions, doubt?: Doubt): Promise<unknown> {
    const proposal = this.stamp({ ...options, id: newId(), value: prepare(command, "command") });
    const attempt = this.attemptFor(proposal, doubt);
    const deadline = Date.now() + this.timeoutMs;
    let outcome = await this.callAny(attempt);
    if (isSpilled(outcome)) outcome = await this.findResult(attempt, outcome, deadline);
    this.noteReceived(proposal.id, outcome);
    return resultOf(outcome);
  }

  /**
   * Asks all replicas for a large result, after one has answered with a `reference` to it. Returns
   * that reference if none of them has the result.
   */
  findResult(
    attempt: Attempt<Outcome>,
    reference: Outcome,
    deadline: number,
    isReference = isSpilled,
  ): Promise<Outcome> {
    const ask: Attempt<Outcome> = async (node, signal) => {
      const outcome = await attempt(node, signal);
      if (isReference(outcome)) throw new GroupError("refused", "the replica lacks the result");
      return outcome;
    };
    // With a new route, a replica that lacks the result is not avoided in later calls.
    const caller = this.withNewRoute(Math.min(SEARCH_MS, (deadline - Date.now()) / 2));
    return caller.callAny(ask).catch(() => reference);
  }

  /** Adds the time at which the call begins, and confirms the large outcomes of earlier calls. */
  stamp(proposal: Omit<Proposal, "at">): Proposal {
    const { clockOffset, received } = this.route;
    const { exact = "", json = "" } = proposal.value;
    // The list must not push a command past the limit, even if each character takes three bytes.
    const fits = !proposal.action && Math.max(exact.length, json.length) < MAX_ENTRY_BYTES / 4;
    return {
      ...proposal,
      at: Date.now() + clockOffset,
      received: fits && received.length ? received.splice(0, MAX_CONFIRMED) : undefined,
    };
  }

  noteReceived(id: Id, outcome: Outcome): void {
    const { received } = this.route;
    if (outcome.length <= SMALL_OUTCOME) return;
    if (received.push(id) > MAX_UNCONFIRMED) received.shift();
  }

  /** Each attempt sends the command with the same ID, so that it runs only once. */
  attemptFor(proposal: Proposal, doubt?: Doubt): Attempt<Outcome> {
    const { route } = this;
    /** The number of attempts, and of those that a replica may have put into the log. */
    let [attempts, inDoubt] = [0, 0];
    return async (node, signal) => {
      inDoubt++;
      try {
        const fields: Fields = attempts++ ? {} : { first: "" };
        return await this.ask(node, signal, "propose", writeProposal(proposal), fields, doubt);
      } catch (error) {
        const { time, needs = 0 } = error instanceof Retry ? error.advice : {};
        proposal.needs = Math.max(proposal.needs ?? 0, needs);
        if (time !== undefined) {
          route.clockOffset = time - Date.now();
          // A copy with another timestamp could outlive the remembered outcome, and run again.
          if (--inDoubt === 0) proposal.at = time;
        }
        throw error;
      }
    };
  }

  /** Executes an action of the driver. */
  async act(action: Proposal["action"], needs = 0): Promise<void> {
    const refusal = await this.propose(null, { action, needs });
    if (refusal) throw new GroupError("refused", String(refusal));
  }

  async read(query: unknown): Promise<unknown> {
    const value = prepare(query, "query");
    const body = JSON.stringify(isJson(value) || query === undefined ? { query } : { value });
    return resultOf(await this.callAny((node, signal) => this.ask(node, signal, "read", body)));
  }

  export(): Promise<string> {
    return this.callAny((node, signal) => this.ask(node, signal, "export", ""), this.timeoutMs);
  }

  exportPlainObject(): Promise<PlainBackup | undefined> {
    return this.callPlainObjects(exportPlainObject);
  }

  /** Throws if the group's name is another address of an existing group. */
  checkOwner(): Promise<void> {
    return this.callPlainObjects(async (objects) => {
      for (const object of objects) object.checkOwner(await object.describe("contents"));
    });
  }

  closeName(): Promise<void> {
    return this.callPlainObjects(closeName);
  }

  async prepareMoveOut(): Promise<void> {
    await this.callAny((node, signal) => this.ask(node, signal, "prepareMoveOut", ""));
  }

  async erasePlainObject(isForced: boolean): Promise<void> {
    const body = JSON.stringify(isForced);
    await this.callAny((node, signal) => this.ask(node, signal, "erasePlainObject", body));
  }

  /** Returns the slot at which a backup's state resumes, or null if the class is not a guest. */
  async slotAfterImport(saved: number): Promise<number | null> {
    const attempt: Attempt<string> = (node, signal) =>
      this.ask(node, signal, "slotAfterImport", String(saved));
    return JSON.parse(await this.callAny(attempt));
  }

  /** Sends an operation to one replica. With a `path`, it goes to the object at the end of that. */
  async operate<Op extends keyof Operations>(
    node: number,
    op: Op,
    input: Parameters<Operations[Op]>[1],
    { path, timeoutMs = this.timeoutMs }: { path?: readonly string[]; timeoutMs?: number } = {},
  ): Promise<Awaited<ReturnType<Operations[Op]>>> {
    const body = JSON.stringify(input);
    const attempt: Attempt<string> = async (_, signal) => {
      if (!path) return this.ask(node, signal, op, body);
      const object = this.address.with(new Places(UNMOVED.with(node, path)));
      const init = { method: "POST", body, signal };
      return bodyOf(await object.send(node, "identity", { op }, init));
    };
    const plan = { group: this.name, route: this.route, nodes: [node], timeoutMs };
    return JSON.parse(await call({ ...plan, attemptMs: timeoutMs }, attempt));
  }

  /** Connects to one replica as a listener. An attempt that was given up may still call `onOpen`. */
  listen(node: number, onOpen: (response: Response) => void): Promise<void> {
    const { name, timeoutMs, address } = this;
    // A new route keeps the wait for a waking replica from counting against it in later calls.
    const plan = { group: name, route: new Route(), nodes: [node], timeoutMs };
    // The request has no signal, because aborting that would close the connection.
    const init = { headers: { Upgrade: "websocket" } };
    return call(plan, async () => {
      const response = await address.ask(node, "identity", { op: "listen" }, init);
      if (response.status === 101) onOpen(response);
      else await bodyOf(response);
    });
  }

  /** Asks one replica after another, until one of them answers. */
  callAny(attempt: Attempt<string>, attemptMs = ATTEMPT_MS): Promise<string> {
    const { name, route, timeoutMs } = this;
    return call({ group: name, route, nodes: route.order(), timeoutMs, attemptMs }, attempt);
  }

  private callPlainObjects<T>(attempt: (objects: PlainObject[]) => Promise<T>): Promise<T> {
    const { name, timeoutMs, address } = this;
    const plan = { group: name, route: new Route(), nodes: [0], timeoutMs, attemptMs: timeoutMs };
    return call(plan, () => attempt(PlainObject.allOf(address)));
  }

  private async ask(
    node: number,
    signal: AbortSignal,
    op: string,
    body: string,
    fields: Fields = {},
    doubt?: Doubt,
  ): Promise<string> {
    const response = await this.address.ask(
      node,
      "identity",
      { ...fields, op },
      { method: "POST", body, signal },
      doubt,
    );
    const text = await bodyOf(response).catch((error: unknown) => {
      if (error instanceof Retry && error.advice.misplaced) this.route.places.paths = UNMOVED;
      throw error;
    });
    this.route.preferred = Number(response.headers.get("Leader") ?? node);
    return text;
  }
}
