// The real nodes that serve this page, as their cluster.json lists them.

import { standalone } from "../engine/site";

/** A node's own report of its state. */
export interface Status {
  role?: string;
  ballot?: string;
  chosen?: number;
  applied?: number;
  /** The id of its cluster. */
  cluster?: string;
}

/** A node in cluster.json. Only `synod play` sets the last four fields. */
export interface Listing {
  name: string;
  trace: string;
  kv?: string;
  status?: Status;
  /** The address of its etcd API. */
  client?: string;
  /** The path below which `stop` and `restart` are served. */
  control?: string;
  /** The id of its process, while that is running. */
  pid?: number;
  frozen?: boolean;
}

/** Fetches the list. It is empty on a static site, and if the server does not answer. */
export async function listedNodes(): Promise<Listing[]> {
  if (standalone) return [];
  try {
    const { nodes } = (await (await fetch("cluster.json")).json()) as { nodes: Listing[] };
    return nodes.filter((n) => typeof n?.name === "string" && typeof n.trace === "string");
  } catch {
    return [];
  }
}
