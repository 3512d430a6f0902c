// The title and the explanation of the displayed run, wherever they are shown or exported.

import type { App } from "../app";
import { proseOf } from "../model/prose";
import type { Heading } from "../state/origin";

export function headingOf(app: App): Heading {
  const { describe, parsed, text, open, control, source } = app.run.state;
  // The text can be read while the core is still loading.
  const title = (describe ?? parsed)?.title ?? proseOf(text, "title");
  const about = (describe ?? parsed)?.about?.join(" ") ?? proseOf(text, "about");
  const written = { title, about };
  if (source === "file") return app.deferred!.correctHeading(written);
  if (source !== "text" || (open && control < 0) || app.lessons.here) return written;
  if (app.deferred) return app.deferred.correctHeading(written);
  // Every library scenario cites itself, so such a heading waits until it can be checked.
  return proseOf(text, "cites") ? { title: "", about: "" } : written;
}

/** Whether the run is a library scenario, or was made from one. */
export function isFromLibrary(app: App): boolean {
  return app.run.state.open !== "" || app.heading.fromLibrary === true;
}
