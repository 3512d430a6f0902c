// The place in a lesson of the exercise in which the learner runs a whole ballot.

import { html, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { pageCores } from "../engine/cores";
import { onDemand } from "../panels/on-demand";

const exercise = onDemand("The exercise", async (app) => {
  const { BallotExercise } = await import("./ballot-exercise");
  return new BallotExercise(app, pageCores());
});

export function ballotExercise(app: App): TemplateResult {
  return exercise(app)?.view() ?? html`<p>Loading the exercise…</p>`;
}
