// The steps through which a clicker takes a presented lesson. The current step is derived from the
// lesson's state, so the presenter can also use the mouse at any time.

import type { App } from "../app";
import { move } from "../model/navigation";
import { isFigure } from "../state/figure-frame";

export type Step = "question" | "move" | "event" | "conclusion";

export function stepOf({ lessons }: App): Step {
  if (lessons.exercise) return lessons.concluded ? "conclusion" : "question";
  if (lessons.asking) return "question";
  if (lessons.here!.page.deed && !lessons.changed && !lessons.shownMistake) return "move";
  return lessons.concluded && lessons.showsConclusion ? "conclusion" : "event";
}

export function stepLesson(app: App, by: 1 | -1): void {
  const { pending, running, trace, position } = app.run.state;
  // The run of the previous step has not arrived yet.
  if (pending || running) return;
  // A figure has no slides, so its buttons step through the run.
  if (isFigure()) app.go(move(trace, position, by, "event", -1, app.run.steps));
  else if (app.lessons.exercise) turn(app, by);
  else if (by > 0) forward(app);
  else back(app);
  app.store.changed();
}

function forward(app: App): void {
  const { lessons } = app;
  const step = stepOf(app);
  if (step === "conclusion") turn(app, 1);
  else if (step === "question" && lessons.here!.page.deed) lessons.awaitMove();
  else if (step !== "event" || lessons.missed || lessons.shownMistake) lessons.show();
  // A second click cuts the animation short.
  else if (!lessons.concluded || app.run.state.position < lessons.decisive)
    app.go(lessons.decisive);
  else lessons.showsConclusion = true;
}

function back(app: App): void {
  const { lessons } = app;
  const { question, deed } = lessons.here!.page;
  const step = stepOf(app);
  if (step === "conclusion") lessons.showsConclusion = false;
  else if (step === "event" && deed) lessons.awaitMove();
  else if (question && (step !== "question" || lessons.shownMistake)) lessons.restart();
  else turn(app, -1);
}

function turn(app: App, by: 1 | -1): void {
  const { path, number } = app.lessons.here!;
  if (path.pages[number + by]) app.lessons.turn(by);
  else app.session.toast(`This is the ${by > 0 ? "last" : "first"} page.`);
}
