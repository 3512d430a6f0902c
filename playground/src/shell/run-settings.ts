// The form of settings on the page to read, folded above the buttons that build the run.

import { html, nothing, type TemplateResult } from "lit-html";
import { live } from "lit-html/directives/live.js";
import { ref } from "lit-html/directives/ref.js";
import { askBesideRun } from "../panels/counterexample";
import { answerBesideRun } from "../panels/settings-answer";
import {
  proposerStepper,
  ruleList,
  type SettingsApp,
  sizeSteppers,
} from "../panels/settings-form";
import { isExercise } from "./exercise";
import { isOpenEnded } from "./moves";

/** Whether the settings of the run on screen can be changed on the page to read. */
export function offersSettings(app: SettingsApp): boolean {
  const hasSizes = app.experiment.current?.settings.sizes !== undefined;
  return app.run.state.source === "text" && isOpenEnded(app) && !isExercise(app) && hasSizes;
}

export function runSettings(app: SettingsApp): TemplateResult | typeof nothing {
  const { experiment } = app;
  if (!offersSettings(app)) return nothing;
  // The `toggle` event comes too late: a frame that is drawn before it would undo the click.
  const toggle = (e: Event): void => {
    e.preventDefault();
    experiment.unfolded = !experiment.unfolded;
    const summary = (e.currentTarget as Element).parentElement!.querySelector("summary")!;
    if (!experiment.unfolded) summary.focus(); // which also scrolls back to the run
  };
  return html`<details class="run-settings" .open=${live(experiment.unfolded)}>
    <summary @click=${toggle}>Break a rule, or change the cluster</summary>
    ${experiment.unfolded ? form(app) : nothing}
    <button class="jump" @click=${toggle}>Hide the settings</button>
  </details>`;
}

function form(app: SettingsApp): TemplateResult {
  const { settings } = app.experiment.current!;
  const inquiry = app.settingsSearch.current;
  const ask = (e: Event): void => {
    askBesideRun(app);
    const button = e.currentTarget as Element;
    // The answer appears below the button, which can be at the bottom of the screen.
    app.experiment.withSettings(() => requestAnimationFrame(() => revealAnswer(button)));
  };
  return html`<fieldset class="setup" aria-label="Settings" aria-busy=${app.experiment.waiting > 0}
    ${ref(revealFold)}>
      <div class="rule-list" role="group" aria-label="Rules">
        <p class="quiet">Turn a rule off, and ask if it can go wrong.</p>
        ${ruleList(app, settings)}
      </div>
      ${proposerStepper(app)} ${sizeSteppers(app, settings.sizes!)}
    </fieldset>
    <p class="asks">
      <button class="act ask" @click=${ask}>Can this go wrong?</button>
      <span class="quiet">It searches other runs with these settings.</span>
    </p>
    ${inquiry ? answerBesideRun(app, inquiry) : nothing}
    <p class="which-code" role="status">${
      settings.protocol === "paxos"
        ? "This run uses the production core, which has every rule, and majorities as its quorums."
        : html`<b>This run now uses the teaching model</b>, whose rules and quorums can be changed.`
    }</p>`;
}

function revealAnswer(button: Element): void {
  button.closest("details")?.querySelector(".answer")?.scrollIntoView({ block: "nearest" });
}

/** The header's link also unfolds the form, which may have scrolled out of sight. */
function revealFold(added: Element | undefined): void {
  queueMicrotask(() =>
    added?.closest("details")?.firstElementChild?.scrollIntoView({ block: "nearest" }),
  );
}
