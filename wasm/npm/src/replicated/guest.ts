// The hooks for a class whose state lives in another program, such as a Go machine. That program
// can crash, and its instances are expensive. The package does not export these hooks.

import { GroupError } from "./errors";

/** The property of a Replicated object that holds its Guest. */
export const GUEST = Symbol("guest");

export interface Guest {
  /** Says what to correct if a state is different after `save` and `restore`. */
  readonly roundTripAdvice: string;
  /** Lists the mistakes that make states differ. */
  readonly differenceAdvice: string;
  /** A query has destroyed the state, so the driver must rebuild it from storage. */
  readonly needsReload: boolean;
  /** The driver sets this to the version in effect before each query. */
  queryVersion: number;
  /** The driver sets this on a spare that keeps a state only from `restore` to the next `save`. */
  testsOnly: boolean;
}

/** Unlike other errors of `apply` and `query`, this one is no outcome: the state is unusable. */
export class Halt extends GroupError {
  constructor(message: string) {
    super("state", message);
  }
}
