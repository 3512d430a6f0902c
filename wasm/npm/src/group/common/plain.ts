// Sends requests to the plain object that a group takes the place of; ../../object/plain.ts answers.
//
// That object may still run the unwrapped class, whose fetch handler would take any request for an
// order. So a request is a call of a method that only the wrapper has.

import { ORIGIN } from "./address";
import { bodyOf, GroupError, Retry } from "./errors";
import type { Namespace } from "./runtime";

/** Package 0.14 asks and answers only through fetch, at this URL. */
export const PLAIN_URL = `${ORIGIN}/plain?`;
/** The owner of an object that belongs to the group with its name. Any other owner is an ID. */
export const BY_NAME = "";
/** The runtime's errors if a class lacks a method, or does not extend DurableObject. */
const LACKS_METHOD = /does not implement the method|does not support RPC/;

/** "backup" returns a backup, and "receive" replaces the object's data with the group's state. */
export type PlainOp = Step | "backup" | "receive";

/** Each of these returns the Contents. */
export type Step =
  | "contents"
  /** Records the owner, unless the object has data or another owner. */
  | "start"
  /** Records an owner that has a state already. If that owner is recorded, it acts as "compare". */
  | "claim"
  /** Finds out whether the object has changed since it recorded the owner. */
  | "compare"
  /** Deletes the class's data and its alarm, and records the owner. */
  | "erase"
  /** Notes that an import has taken the object's present alarm, or has given it up. */
  | "imported"
  /** Notes that the group has moved out, even if it had no state. */
  | "close"
  /** Forgets the owner, which has been destroyed. */
  | "release";

export interface Contents {
  hasKeys: boolean;
  /** Whether any table of the class has a row. */
  hasTables: boolean;
  /** Whether the class has tables that an import could copy, even if they are empty. */
  hasSchema?: boolean;
  alarm: number | null;
  /** An object has both a name and an ID, but only one of them can lead to its group. */
  owner?: string | undefined;
  hasChanged?: boolean;
  /** The class has had data in this object. */
  wasSource?: boolean;
  /** A group has moved out into this object, and the Worker has not been deployed since. */
  isMovedOut?: boolean;
}

/** The plain object runs the unwrapped class, so its data may be changing. */
export class StillUnwrapped extends Retry {}

interface PlainStub {
  synodPlainObject(op: PlainOp, owner: string, state: unknown): Promise<Response>;
  proposeAt: PromiseLike<Partial<Disposable>>;
  fetch(url: string): Promise<Response>;
}

export function isEmpty({ hasKeys, hasTables, alarm }: Contents): boolean {
  return !hasKeys && !hasTables && alarm === null;
}

export function changedError(name: string): GroupError {
  return new GroupError(
    "setup",
    `the plain object ${name} has changed since its group took its place, ` +
      "as when the unwrapped class writes or calls deleteAll(); " +
      "to discard the group's state and continue with the plain object's, " +
      "call destroy() and then importPlainObject() on the group; " +
      "to discard the plain object's data instead, call erasePlainObject({ force: true })",
  );
}

/** The runtime accepts only the IDs that it has made, so no ordinary name passes for one. */
function parseId(namespace: Namespace, name: string): object | undefined {
  try {
    return namespace.idFromString(name);
  } catch {
    return undefined;
  }
}

/** Returns the ID that the class and its stub see. Its `name` is always that of the group. */
export function idOfGroup(namespace: Namespace, name: string): object {
  const id = parseId(namespace, name);
  if (!id) return namespace.idFromName(name);
  return Object.defineProperty(id, "name", { value: name, enumerable: true });
}

export class PlainObject {
  private constructor(
    private namespace: Namespace,
    private id: object,
    private groupName: string,
    readonly owner: string,
  ) {}

  /** A name that is an ID has two objects, because programs also pass such a text to getByName. */
  static allOf({ namespace, name }: { namespace: Namespace; name: string }): PlainObject[] {
    const named = new PlainObject(namespace, namespace.idFromName(name), name, BY_NAME);
    const id = parseId(namespace, name);
    return id ? [new PlainObject(namespace, id, name, name), named] : [named];
  }

  async describe(op: Step): Promise<Contents> {
    return JSON.parse(await this.ask(op));
  }

  /** Throws if the object belongs to another group, which this one would hide. */
  checkOwner({ owner }: Contents): void {
    if (owner === undefined || owner === this.owner) return;
    throw new GroupError(
      "setup",
      owner === BY_NAME
        ? `${this.groupName} is the ID of a group that has a name; pass that name instead, which is in stub.name and ctx.id.name`
        : `the group for ${this.groupName} was first called by its ID; pass ${owner} instead`,
    );
  }

  async ask(op: PlainOp, state?: unknown): Promise<string> {
    let response: Response | undefined;
    let cause: unknown = "it gave another answer";
    try {
      response = await this.stub().synodPlainObject(op, this.owner, state);
    } catch (error) {
      cause = error;
      try {
        response = await this.askPreviousPackage(op);
      } catch (secondError) {
        if (LACKS_METHOD.test(String(secondError)))
          throw new StillUnwrapped(
            `the plain object ${this.groupName} still runs unwrapped; finish the deploy that wraps its class`,
          );
      }
    }
    if (response?.headers?.has("Plain")) return bodyOf(response);
    throw new Retry(
      `the plain object ${this.groupName} does not answer; if you have just deployed, finish that deploy: ${cause}`,
    );
  }

  /** An object with package 0.14 can describe its data, but records no owner. */
  private async askPreviousPackage(op: PlainOp): Promise<Response | undefined> {
    if (["imported", "erase", "release", "receive", "close"].includes(op)) return undefined;
    const stub = this.stub();
    // Reading a method runs nothing, and fails unless the class is wrapped.
    (await stub.proposeAt)[Symbol.dispose]?.();
    return stub.fetch(`${PLAIN_URL}op=${op === "backup" ? op : "contents"}&to=0`);
  }

  private stub(): PlainStub {
    return this.namespace.get(this.id, {}) as PlainStub;
  }
}

/** Makes calls to a group fail until the next deploy, because the unwrapped class would miss their writes. */
export async function closeName(objects: PlainObject[]): Promise<void> {
  const contents = await Promise.all(objects.map((object) => object.describe("contents")));
  const source = objects.find((_, i) => contents[i]!.wasSource || !isEmpty(contents[i]!));
  await (source ?? objects[0]!).describe("close");
}

export interface PlainBackup {
  text: string;
  /** The object has only empty tables, so its group may have started without an import. */
  isOptional: boolean;
}

/** Returns a backup of the plain object that has the group's name or ID, unless it is empty. */
export async function exportPlainObject(
  objects: PlainObject[],
): Promise<PlainBackup | undefined> {
  const contents = await Promise.all(objects.map((object) => object.describe("contents")));
  // A group that has moved out without any data needs an import too, before it takes calls again.
  const filled = objects.filter((_, i) => !isEmpty(contents[i]!) || contents[i]!.isMovedOut);
  if (filled.length > 1)
    throw new GroupError(
      "refused",
      "both the object with this ID and the object with this name have data; choose one, and import its keys with toBackup",
    );

  const source = filled[0] ?? objects.find((_, i) => contents[i]!.hasSchema);
  return source && { text: await source.ask("backup"), isOptional: !filled.length };
}
