// Keeps the large answers of reads out of the log. The log gets a ticket instead, and the leader
// sends the answer to the replica at which the call waits. That replica passes it on only if its
// ticket is chosen. If the answer is lost, the caller gets the ticket, and may safely call again.

import type { Id } from "../replicated/entry";
import type { Outcome } from "../replicated/outcome";
import type { Effect } from "./format";

const MAX_LOGGED_CHARACTERS = 1000;
const TICKET = "@";

export function isTicket(outcome: Outcome): boolean {
  return outcome.startsWith(TICKET);
}

/** Replaces the outcome of an effect with a ticket, if it is large and the call changes nothing. */
export function detachAnswer(effect: Effect): Outcome | undefined {
  const { outcome, writes, alarm, head } = effect;
  if (writes.length || alarm !== undefined || outcome.length <= MAX_LOGGED_CHARACTERS)
    return undefined;
  effect.outcome = TICKET + head;
  return outcome;
}

export class Answers {
  /** The answers to each waiting call, by their tickets. Any other answer is dropped. */
  private waiting = new Map<string, Map<string, Outcome>>();

  receive(id: Id, ticket: string, answer: Outcome): void {
    this.waiting.get(String(id))?.set(ticket, answer);
  }

  async complete(id: Id, logged: Promise<Outcome>): Promise<Outcome> {
    const answers = this.waiting.get(String(id)) ?? new Map<string, Outcome>();
    this.waiting.set(String(id), answers);
    const outcome = await logged.finally(() => this.waiting.delete(String(id)));
    return answers.get(outcome) ?? outcome;
  }
}
