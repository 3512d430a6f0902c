// The entries that no caller proposes: checks of the state, and ticks that make timers run.

import { randomId } from "./address";
import { checkEntry, exactEntry, type Id } from "./entry";
import { type Message, RETRY_MS } from "./requests";
import type { State } from "./state";

export function checkMessage(state: State): Message {
  const id: Id = [randomId(), 0];
  return [{ kind: "forward", id, chore: true }, checkEntry(id, state.applied)];
}

function tickMessage({ machine: { version } }: State): Message {
  const id: Id = [randomId(), 0];
  const time = Date.now();
  const entry = exactEntry({ id, at: time, time, version, action: { kind: "tick" } });
  return [{ kind: "forward", id, chore: true }, entry];
}

class Chore {
  private task: number | undefined;
  private sendAt = 0;

  /** Reports whether to send a message now. `task` identifies the pending work, if there is any. */
  due(task: number | undefined, leading: boolean): boolean {
    const now = Date.now();
    // A follower gives the leader a head start. It steps in if the leader's code is too old.
    if (task !== this.task) this.sendAt = leading ? now : now + RETRY_MS;
    this.task = task;
    if (task === undefined || now < this.sendAt) return false;
    this.sendAt = now + RETRY_MS;
    return true;
  }
}

export class Chores {
  private check = new Chore();
  private tick = new Chore();

  constructor(private state: State) {}

  due(leading: boolean, paused: boolean): Message[] {
    const { state } = this;
    const { nextTimer, time } = state.machine;
    const messages: Message[] = [];
    if (this.check.due(state.wantsCheck(paused) ? state.checked.slot : undefined, leading))
      messages.push(checkMessage(state));
    const ticks = state.runsTimers && nextTimer <= Math.max(time, Date.now());
    if (this.tick.due(ticks ? nextTimer : undefined, leading)) messages.push(tickMessage(state));
    return messages;
  }
}
