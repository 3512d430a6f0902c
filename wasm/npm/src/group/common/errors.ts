// The errors of a group, and how a replica reports them to a caller.

import type * as api from "@synodlab/synod";

export class UnavailableError extends Error implements api.UnavailableError {
  override name = "UnavailableError";
  overloaded = false;
}

export class GroupError extends Error implements api.GroupError {
  override name = "GroupError";

  constructor(
    readonly code: api.GroupError["code"],
    message: string,
  ) {
    super(message);
  }
}

/**
 * An error whose message may quote the state, as a key in a path or the error of a user's `restore`
 * can. That message is only for the log and `status()`. A caller gets the summary, because a Worker
 * may pass its errors on to strangers.
 */
export class SensitiveError extends GroupError {
  constructor(
    code: GroupError["code"],
    message: string,
    readonly summary: string,
  ) {
    super(code, message);
  }
}

/** Returns the error of a state that the class cannot handle. */
export function stateError(summary: string, details: string): SensitiveError {
  return new SensitiveError("state", `${summary}: ${details}`, summary);
}

export interface Advice {
  /** The group's time. The replica did not accept the command, because of its timestamp. */
  time?: number;
  /** The command must not go to a replica whose class is older than this version. */
  needs?: number;
  /** The replica to ask next. */
  node?: number;
  /** The caller remembers moves that this group has not made, and should forget them. */
  misplaced?: boolean;
  /** The cause will last, so the caller should fail instead of asking this replica again. */
  overloaded?: boolean;
  /** The leader has put the call off, which also explains why it times out at other replicas. */
  postponed?: boolean;
}

/** A temporary failure. The caller retries, and its user never sees this class. */
export class Retry extends Error {
  constructor(
    message: string,
    readonly advice: Advice = {},
  ) {
    super(message);
  }
}

/** Reports whether an error is a replica's own answer, rather than a failure to reach it. */
export function isRefusal(error: unknown): boolean {
  return error instanceof GroupError || error instanceof Retry;
}

/** The runtime logs the reason for a restart as an uncaught error. */
export const RESTART_AFTER_DESTROY =
  "synod: this object restarts because its group was destroyed, which is harmless";

/** Explains why an object may run an old class although the new one has been deployed. */
export const DEFERRED_UPDATE =
  "busy objects keep their old code for five minutes, unless code_update_strategy is immediate";

export function outdated(needed: number, running: number): GroupError {
  return new GroupError(
    "outdated",
    `version ${needed} of the class is needed, but this object runs version ${running}; ` +
      `deploy version ${needed} or later again. If you just have, ${DEFERRED_UPDATE}`,
  );
}

/** `what` belongs to a class from `replicate` if `effects` is set, and else to a `Replicated`. */
export function otherKind(
  what: string,
  effects: boolean | undefined,
  instead?: string,
): GroupError {
  const kinds = ["extends Replicated", "comes from replicate()"];
  const [theirs, ours] = effects ? kinds.reverse() : kinds;
  const remedy = `use ${instead ? `${instead}, or ` : ""}a class of the right kind`;
  return new GroupError(
    "setup",
    `${what} is for a class that ${theirs}, but this object's class ${ours}; ${remedy}`,
  );
}

const UPGRADE_STEP =
  "deploy this package to all objects and callers at once, or deploy package 0.13 first";

/** `party` is a peer or a caller. */
export function unsupportedPackage(party: string): GroupError {
  return new GroupError("outdated", `${party} runs a package older than 0.13; ${UPGRADE_STEP}`);
}

const WRAP_CLASS = "the bound class must extend replicate(YourClass) or Replicated";

/** Turns the runtime's error into a GroupError, if only a change to the Worker can remove it. */
export function explainFailure(node: number, error: unknown): unknown {
  const text = String(error);
  if (text.includes("does not export a fetch() function"))
    return new GroupError("setup", `replica ${node} is a plain Durable Object; ${WRAP_CLASS}`);
  if (/SQL is not enabled|not backed by SQLite/.test(text))
    return new GroupError(
      "setup",
      `replica ${node} has no SQLite storage; list its class under new_sqlite_classes instead of ` +
        "new_classes, and give it a new name if it has been deployed already",
    );
  return error;
}

export function foreignAnswer(node: number): GroupError {
  return new GroupError(
    "setup",
    `replica ${node} did not answer as Replicated does; ${WRAP_CLASS}; if a Replicated class has its own fetch method, ` +
      "return super.fetch(request) for the host replica.invalid; if the object runs a package " +
      `older than 0.13, ${UPGRADE_STEP}`,
  );
}

export function toResponse(error: GroupError | Retry, headers: Record<string, string>): Response {
  const Refusal = JSON.stringify(error instanceof Retry ? error.advice : { code: error.code });
  const text =
    error instanceof SensitiveError
      ? `${error.summary}; see status() or the Worker's log for the cause`
      : error.message;
  return new Response(text, { status: 503, headers: { ...headers, Refusal } });
}

/** Returns the body of a replica's response, or throws the error that it reports. */
export async function bodyOf(response: Response): Promise<string> {
  const text = await response.text();
  if (response.ok) return text;
  const { code, ...advice } = JSON.parse(response.headers.get("Refusal") ?? "{}");
  throw code ? new GroupError(code, text) : new Retry(text, advice);
}
