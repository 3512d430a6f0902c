// Lets an object with empty storage find its group, or create it.

import { type Address, ATTEMPT_MS, withTimeout } from "./address";
import { bodyOf, GroupError, Retry } from "./errors";
import { NODES, type Paths, UNMOVED } from "./places";

export interface Identity {
  disk: string;
  founders?: string[] | undefined;
  paths?: Paths;
}

/**
 * Returns the disk IDs of the group's initial voters, and its moves. Any member can name them. To
 * bootstrap a new group, all three objects must respond.
 *
 * The moves in `address` come from a caller, which may remember a destroyed group of the same name.
 */
export async function findGroup(address: Address, node: number): Promise<[string[], Paths]> {
  const ownPath = address.places.paths[node]!;
  const requests = new AbortController();
  const { signal } = requests;
  const asked = NODES.map(async (peer): Promise<Identity> => {
    return JSON.parse(await bodyOf(await address.ask(peer, "identity", {}, { signal })));
  });
  const known = asked.map(async (answer): Promise<[string[], Paths]> => {
    const { founders, paths = UNMOVED } = await answer;
    const knowsUs = ownPath.every((location, i) => location === paths[node]![i]);
    return founders && knowsUs ? [founders, paths] : Promise.reject();
  });
  const createGroup = async (): Promise<[string[], Paths]> => {
    const disks = (await Promise.all(asked)).map((identity) => identity.disk);
    if (address.places.moved) throw new Retry("no replica has moved here", { misplaced: true });
    return [disks, UNMOVED];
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
