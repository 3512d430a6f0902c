// Chooses the messages in flight that the pictures fade, so that the others can be read.

import type { Arrow } from "../engine/layout";

export interface Fading {
  /** Whether to fade the messages that never arrive. */
  undelivered: boolean;
  /** Whether the message that has just been sent can be faded too. */
  latest?: boolean;
  /** If more messages than this are in flight, only those that arrive next stay as they are. */
  crowd: number;
  /** Whether a message stays as it is in any case, given the event that sent it. */
  keeps?(send: number): boolean;
}

/** In a crowd, this fraction of its limit stands out. */
const FOREGROUND = 0.4;

/** Returns the events that sent the messages to fade, at a position of the run. */
export function faintMessages(
  arrows: Pick<Arrow, "send" | "end">[],
  position: number,
  fading: Fading | undefined,
): Set<number> {
  if (!fading) return new Set();
  // The caption describes the message that has just been sent, so that one normally stays.
  const sent = fading.latest ? position : position - 1;
  const flying = arrows.filter((a) => a.send < sent && (a.end < 0 || a.end >= position));
  const arriving = flying.filter((a) => a.end >= 0).sort((a, b) => a.end - b.end);
  const undelivered = flying.filter((a) => a.end < 0).sort((a, b) => b.send - a.send);
  const wanted = fading.undelivered ? arriving.length : flying.length;
  const kept = wanted > fading.crowd ? Math.round(fading.crowd * FOREGROUND) : wanted;
  return new Set(
    [...arriving, ...undelivered]
      .slice(kept)
      .map((a) => a.send)
      .filter((send) => !fading.keeps?.(send)),
  );
}
