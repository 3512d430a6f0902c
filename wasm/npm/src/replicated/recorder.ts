// Records a replica's latest events for `trace`, in the format of core/trace. A command appears as
// a few digits of its random ID, so a trace holds none of the user's data.

import type * as api from "@synodlab/synod";
import { ballotOf, describeMessage, type Slot, slotsOf } from "./wire";

export const MAX_EVENTS = 200;

export interface TraceEvent {
  /** Microseconds since 1970. */
  at: number;
  node: string;
  kind: string;
  /** The ID, the sender and the recipient of a message. */
  id?: number;
  from?: string;
  to?: string;
  note?: string;
}

function label({ command }: Slot): string {
  return command ? command.client.toString(16).slice(-4) : "no-op";
}

export class Recorder {
  private leading = false;
  private promised: string | undefined;

  constructor(
    private node: number,
    private events: TraceEvent[],
  ) {}

  get latest(): TraceEvent[] {
    return this.events.slice(-MAX_EVENTS);
  }

  add(kind: string, fields: object = {}): void {
    if (this.events.length === 2 * MAX_EVENTS) this.events = this.latest;
    this.events.push({ at: Date.now() * 1000, node: `R${this.node}`, kind, ...fields });
  }

  message(kind: "send" | "deliver", bytes: Uint8Array): void {
    const fields = describeMessage(bytes);
    if (fields) this.add(kind, { ...fields, from: `R${fields.from}`, to: `R${fields.to}` });
  }

  role(leading: boolean): void {
    if (leading !== this.leading)
      this.add(leading ? "lead" : "step-down", { ballot: this.promised });
    this.leading = leading;
  }

  output(out: api.Output): void {
    for (const entry of out.chosen) this.add("chosen", { slot: entry.slot, value: label(entry) });
    for (const { bytes } of out.write) {
      const ballot = ballotOf(bytes);
      if (!ballot) continue;
      this.promised = ballot;
      const votes = slotsOf(bytes);
      if (!votes.length) this.add("promise", { ballot });
      for (const vote of votes)
        this.add("accept", { ballot, slot: vote.slot, value: label(vote) });
    }
    for (const { bytes } of out.send) this.message("send", bytes);
  }
}
