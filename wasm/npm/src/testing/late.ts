// Watches the promise callbacks that a user's class leaves behind.

import { format } from "node:util";
import { LATE_USE } from "../object/late";

/** Work that Synod cannot see, such as a real timer, may only end when the simulation has. */
const GRACE_MS = 20;

/** Any other rejection ends the process, as it would without this listener. */
function ignoreRefusal(error: unknown): void {
  if (!String(error).includes("a replicated class cannot use")) throw error;
}

/** Returns the result of a run, and the first late use of the storage that was logged after it. */
export async function watchCallbacks<T>(run: () => Promise<T>): Promise<[T, string | undefined]> {
  const original = console.error;
  let lateUse: string | undefined;
  console.error = (...parts: unknown[]) => {
    if (String(parts[0]).includes(LATE_USE)) lateUse ??= format(...parts);
    else original(...parts);
  };
  process.on("unhandledRejection", ignoreRefusal);

  let result: T;
  try {
    result = await run();
  } finally {
    await new Promise((resume) => setTimeout(resume, GRACE_MS));
    process.off("unhandledRejection", ignoreRefusal);
    console.error = original;
  }
  return [result, lateUse];
}
