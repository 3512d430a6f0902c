// Indexes of a trace's events. The views look events up in every frame, and scanning a long trace
// would take more time than a frame has.

import type { Trace } from "./trace";

/** Groups the events of any trace by a key. It reads each event once, when it is first needed. */
export class EventIndex<Key> {
  private traces = new WeakMap<Trace, { read: number; groups: Map<Key, number[]> }>();

  /** `keyOf` returns the key of event i, or undefined to leave the event out. */
  constructor(private keyOf: (trace: Trace, i: number) => Key | undefined) {}

  /** Returns the events of each key, in order. */
  groups(trace: Trace): ReadonlyMap<Key, readonly number[]> {
    const index = this.traces.get(trace) ?? { read: 0, groups: new Map<Key, number[]>() };
    this.traces.set(trace, index);
    for (; index.read < trace.count; index.read++) {
      const key = this.keyOf(trace, index.read);
      if (key === undefined) continue;
      const group = index.groups.get(key);
      if (group) group.push(index.read);
      else index.groups.set(key, [index.read]);
    }
    return index.groups;
  }

  /** Returns the events with a key, in order, among the first `position` events. */
  find(trace: Trace, key: Key, position = trace.count): number[] {
    const group = this.groups(trace).get(key) ?? [];
    return group.filter((i) => i < position);
  }

  /** Returns the keys of the first `position` events. */
  keys(trace: Trace, position: number): Key[] {
    const keys: Key[] = [];
    for (const [key, events] of this.groups(trace)) if (events[0]! < position) keys.push(key);
    return keys;
  }
}
