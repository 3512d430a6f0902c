// Lets an object with empty storage find its group, or create it.

import { type Address, ATTEMPT_MS, withTimeout } from "../common/address";
import { bodyOf, GroupError, Retry } from "../common/errors";
import { NODES, objectName, type Paths, UNMOVED } from "../common/places";
import type { SeedSupport } from "./links";

export interface Identity {
  disk: string;
  founders?: string[] | undefined;
  paths: Paths;
  seeds?: SeedSupport;
  /** The object has no replica, but data of the unwrapped class. */
  isPlain?: boolean | undefined;
}

interface Found {
  /** The disk IDs of the group's initial voters. */
  founders: string[];
  paths: Paths;
  usesSeeds: boolean;
}

function occupiedError(name: string, node: number): GroupError {
  const object = objectName(name, node, []);
  return new GroupError(
    "refused",
    `the group ${name} needs the object ${object} for a replica, but that plain object has data; ` +
      `first call importPlainObject() and erasePlainObject() on the group ${object}, ` +
      "or always pass this group's ID instead of its name",
  );
}

/**
 * Asks the objects about their group. Any member can describe it. To bootstrap a new group, all
 * three objects must respond.
 *
 * The moves in `address` come from a caller, which may remember a destroyed group of the same name.
 */
export async function findGroup(address: Address, node: number): Promise<Found> {
  const ownPath = address.places.paths[node]!;
  const requests = new AbortController();
  const { signal } = requests;
  const asked = NODES.map(async (peer): Promise<Identity> => {
    return JSON.parse(await bodyOf(await address.ask(peer, "identity", {}, { signal })));
  });
  const known = asked.map(async (answer): Promise<Found> => {
    const { founders, paths, seeds } = await answer;
    const knowsUs = ownPath.every((location, i) => location === paths[node]![i]);
    return founders && knowsUs
      ? { founders, paths, usesSeeds: seeds === "used" }
      : Promise.reject();
  });
  const createGroup = async (): Promise<Found> => {
    const identities = await Promise.all(asked);
    if (address.places.moved) throw new Retry("no replica has moved here", { misplaced: true });
    // An object has only one alarm, so the replica and the unwrapped class would disturb each other.
    const plain = identities.findIndex(({ isPlain }) => isPlain);
    if (plain >= 0) throw occupiedError(address.name, plain);
    const founders = identities.map(({ disk }) => disk);
    return { founders, paths: UNMOVED, usesSeeds: identities.every(({ seeds }) => seeds) };
  };
  try {
    return await withTimeout(ATTEMPT_MS, Promise.any(known).catch(createGroup));
  } catch (error) {
    if (error instanceof GroupError || error instanceof Retry) throw error;
    throw new Retry(`a new group needs all three objects: ${error}`);
  } finally {
    // A request to a silent peer would keep this object in memory.
    requests.abort();
  }
}
