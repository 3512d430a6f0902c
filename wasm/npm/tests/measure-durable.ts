// The Worker that bench_test.go runs with each package.

import { group, Replicated } from "@synodlab/synod";
import { countRequest, countRows, type State, serve } from "./meter";

/** The version of the class. The benchmark substitutes the value. */
declare const VERSION: number | undefined;

export class Locks extends Replicated {
  #state: State;
  total = 0;

  constructor(state: State, env: object) {
    countRows(state);
    super(state, env);
    this.#state = state;
  }

  apply(): number {
    return ++this.total;
  }

  override query(): number {
    return this.total;
  }

  save(): number {
    return this.total;
  }

  restore(total: number): void {
    this.total = total;
  }

  override fetch(request: Request): Promise<Response> {
    countRequest(request, this.#state);
    return super.fetch(request);
  }
}
Object.assign(Locks, { version: VERSION });

export default serve({
  propose: (objects, name) => group(objects, name).propose({ seat: "A1", buyer: "alice" }),
  read: (objects, name) => group(objects, name).read(),
});
