// Who leads the live cluster at a position of its trace, and which event last changed the story.

import { Kind } from "../engine/core.gen";
import type { Speech } from "../model/narration";

/** A leader reads right after an election or a restart, which must not displace that news. */
const AFTERMATH_US = 3_000_000;

export interface Roles {
  position: number;
  leader: number | undefined;
  candidates: ReadonlySet<number>;
  /** The last event that deserves a sentence of its own. */
  news: number | undefined;
}

export function rolesOf(position: number, leader: number | undefined): Roles {
  return { position, leader, candidates: new Set(), news: undefined };
}

/** The kind of the message that an event is about, such as "accept". */
export function messageKind(speech: Speech, event: number): string {
  return speech.label(event).replace(/\W.*/s, "");
}

/** Follows the events from known roles up to a later position. */
export function rolesAt(speech: Speech, from: Roles, position: number): Roles {
  const { trace } = speech;
  let { leader, news } = from;
  const candidates = new Set(from.candidates);
  for (let i = from.position; i < position; i++) {
    const [kind, node] = [trace.kind(i), trace.node(i)];
    const sent = kind === Kind.Send ? messageKind(speech, i) : "";
    if (kind === Kind.Lead || sent === "accept") {
      [leader, news] = [node, i];
      candidates.clear();
    } else if (kind === Kind.Crash || kind === Kind.StepDown) {
      [leader, news] = [leader === node ? undefined : leader, i];
      candidates.delete(node);
    } else if (sent === "prepare") {
      news = i;
      candidates.add(node);
    } else if (kind === Kind.Restart || sent === "fetch") news = i;
    // Followers learn of a choice later, and a restarted node reports its old slots again.
    else if (kind === Kind.Chosen && node === leader) news = i;
    else if (sent === "read" && node === leader) {
      const settled = news === undefined || trace.at(i) - trace.at(news) > AFTERMATH_US;
      if (settled || trace.kind(news!) === Kind.Chosen) news = i;
    }
  }
  return { position, leader, candidates, news };
}
