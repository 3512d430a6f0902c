// Helpers for the tests of slow links.

import type { GroupClient } from "@synodlab/synod";
import type { Platform } from "../../src/testing/platform";
import { duration, type Rig } from "./fixtures";

const CALL_EVERY_MS = 500;

export interface Served {
  failed: number;
  /** The longest time that one of the last ten calls took. */
  finalMs: number;
}

/** Makes two calls a second, without waiting for the answers. */
export async function callSteadily(
  platform: Platform,
  forMs: number,
  call: () => Promise<unknown>,
): Promise<Served> {
  const calls: Promise<number>[] = [];
  let failed = 0;
  for (let ms = 0; ms < forMs; ms += CALL_EVERY_MS) {
    calls.push(duration(call().catch(() => failed++)));
    await platform.sleep(CALL_EVERY_MS);
  }
  const times = await Promise.all(calls);
  return { failed, finalMs: Math.max(...times.slice(-10)) };
}

/** Returns a call that does not change the state of the classes in fixtures.ts. */
export function command(client: GroupClient): () => Promise<unknown> {
  return () => client.propose({ op: "time" });
}

export async function leaderOf(rig: Rig): Promise<number> {
  const { leader } = await rig.group.status();
  if (leader === undefined) throw new Error("the group has no leader");
  return leader;
}

/** Returns a list that gets the time of each later hand-over. */
export function watchHandOvers(platform: Platform): number[] {
  const times: number[] = [];
  const { logs } = platform;
  logs.push = (...lines) => {
    if (lines.some((line) => line.includes("handed over"))) times.push(Date.now());
    return Array.prototype.push.apply(logs, lines);
  };
  return times;
}
