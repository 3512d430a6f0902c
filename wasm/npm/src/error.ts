import type * as api from "@synodlab/synod";
import type { Instance } from "../../../playground/src/engine/instance";

export class SynodError extends Error implements api.SynodError {
  override name = "SynodError";

  constructor(readonly errors: api.Fault[]) {
    super(errors.map((e) => (e.line ? `${e.line}:${e.col}: ${e.text}` : e.text)).join("\n"));
  }
}

/** An error that has no place in a text. */
export function refusal(text: string): SynodError {
  return new SynodError([{ line: 0, col: 0, text }]);
}

/** The error that the core's last call left. */
export function failure(core: Instance): SynodError {
  return new SynodError((core.json() as { errors: api.Fault[] }).errors);
}

/** Calls an export that answers 0 when it fails. */
export function must(core: Instance, name: string, ...args: number[]): void {
  if (!core.call(name, ...args)) throw failure(core);
}

export function reason(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
