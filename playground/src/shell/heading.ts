// The title and the explanation of the displayed run, wherever they are shown or exported.

import type { App } from "../app";
import { electionOf } from "../model/election";
import { proseOf } from "../model/prose";
import type { Heading } from "../state/origin";
import { correctHeading } from "./account";
import { traceHeading } from "./trace-page";

export function headingOf(app: App): Heading {
  const { describe, parsed, text, open, control, source } = app.run.state;
  // The text can be read while the core is still loading.
  const title = (describe ?? parsed)?.title ?? proseOf(text, "title");
  const about = (describe ?? parsed)?.about?.join(" ") ?? proseOf(text, "about");
  const written = { title, about };
  const election = source === "file" ? electionOf(app.run.state.trace) : undefined;
  if (election) return { title: election.title, about: "" };
  if (source === "file") return traceHeading(app, written);
  if (source !== "text" || (open && control < 0) || app.lessons.here) return written;
  return correctHeading(app, written);
}
