// Puts the run that answers "Can this go wrong?" into the picture, and says which answer it shows.

import { html, nothing, type TemplateResult } from "lit-html";
import { ref } from "lit-html/directives/ref.js";
import type { Exploration } from "../engine/abi";
import { describedFailure, fatalEnd, quorumFlaw } from "../model/failure";
import { caseOf, type KnownMistake, knownMistake } from "../model/mistakes";
import { changedRules } from "../model/rule-changes";
import { textOf } from "../state/catalog";
import type { Showing } from "../state/counterexamples";
import { oncePerDoubleClick } from "../ui/double-click";
import { icon } from "../ui/icons";
import { button } from "./search-results";
import type { SettingsApp } from "./settings-form";

export const CAN_GO_WRONG = "Yes, it can go wrong.";

/** Searches the settings on the page to read, where the run stays until the answer is known. */
export function askBesideRun(app: SettingsApp): void {
  app.settingsSearch.ask((x) => showAnswer(app, x, {}));
}

/** Searches the settings in the Workbench, where the search takes the place of the scenario. */
export function askAboutSettings(app: SettingsApp): void {
  app.experiment.search(() => {
    const from = app.counterexamples.here;
    return (x) => showAnswer(app, x, { from });
  });
}

/** Shows the moment of the failure, if the answer to a search has one. */
function showAnswer(app: SettingsApp, x: Exploration, showing: Showing): void {
  if (x.violation)
    return void openFound(app, x, { ...showing, start: "failure", answer: [CAN_GO_WRONG] });
  const mistake = mistakeToReport(app, x);
  if (!mistake || x.stopped) return;
  const answer = describeMistake(app, mistake, x);
  void openMistake(app, mistake, { ...showing, start: "failure", answer });
}

/** Returns the known mistake among the settings on screen, if there is one. */
export function mistakeOfSettings(app: SettingsApp): KnownMistake | undefined {
  const { describe, pending } = app.run.state;
  // Until the next run arrives, the description still belongs to the previous settings.
  if (pending) return undefined;
  return knownMistake(app.experiment.current!.settings.options, describe?.mistake);
}

/** Returns the known mistake that answers a search without a violation, if there is one. */
export function mistakeToReport(app: SettingsApp, x: Exploration): KnownMistake | undefined {
  const mistake = mistakeOfSettings(app);
  // An unfinished search leaves safety open, which matters more than getting stuck.
  return x.complete || !mistake?.stalls ? mistake : undefined;
}

/** Returns the verdict on a mistake, and its explanation. `x` is the search, if that has ended. */
export function describeMistake(
  app: SettingsApp,
  { option, scenario, needs, stalls }: KnownMistake,
  x: Exploration | undefined,
): string[] {
  const [name = "", value = ""] = option.split("=");
  const { settings } = app.experiment.current!;
  const rule = changedRules({ ...settings, options: { [name]: value } }).join(" ");
  const search = x?.confirmation && !x.complete ? "A quick search" : "The search";
  const subject = x ? `${search} found no violation, but this change` : "This change";
  const effect = stalls ? "can keep a value from being chosen" : "goes wrong";
  // The library's run has other settings, so it does not settle the question for these.
  const answer = x && !x.safe ? "Unknown for these settings. " : "";
  return [
    answer + (stalls ? "This rule can get Paxos stuck." : "This rule is a known mistake."),
    `“${rule}” ${subject} ${effect}${needs ? ` with ${needs}` : ""}. ` +
      `Scenario ${scenario} from the library shows how, with its own nodes and settings.`,
  ];
}

/** Opens the run that the search `x` has found, or a longer one that chooses two values. */
export async function openFound(
  app: SettingsApp,
  x: Exploration,
  showing: Showing,
): Promise<void> {
  const { settings } = app.experiment.current!;
  const flaw = quorumFlaw(settings.sizes!);
  const [worst] = await Promise.all([
    app.counterexamples.worst(x, settings),
    app.session.loadMeanings(),
  ]);
  if (!worst) return;

  if (app.store.state.reading) {
    // The search's values are fixed by its links, whereas New run has its own.
    const steps = worst.counterexample.replace(/\bred\b/g, "tea").replace(/\bblue\b/g, "milk");
    // The account has the rules and the outcome.
    return open(app, describedFailure(steps, flaw), 0, showing);
  }
  const end = fatalEnd(worst.violation, app.store.state.meanings[worst.violation]);
  // Above a run, the bare rule would read as an account of what happens in it.
  const rules = changedRules(settings).map((rule) =>
    rule.replace("removed: ", "$&it no longer holds that "),
  );
  const explanation = [...rules, flaw, end].filter(Boolean).join(" ");
  open(app, describedFailure(worst.counterexample, explanation), 0, showing);
}

/** Opens the library's run of a known mistake. */
export async function openMistake(
  app: SettingsApp,
  mistake: KnownMistake,
  showing: Showing,
): Promise<void> {
  const entry = app.store.state.library.find((e) => e.id === mistake.scenario);
  const scenario = entry && (await textOf(app.store, entry).catch(() => undefined));
  if (scenario) open(app, scenario, caseOf(mistake, scenario), showing);
  else app.session.toast("This scenario could not be loaded. Check your connection.");
}

function open(app: SettingsApp, scenario: string, chosen: number, showing: Showing): void {
  const at = showing.start === "play" ? -1 : Number.MAX_SAFE_INTEGER;
  app.counterexamples.open(scenario, { at, case: chosen }, showing);
  app.store.set({ picture: "cluster" }); // it shows the chosen values side by side
}

/** The answer that the run on screen illustrates. The page to read has its own way back. */
export function shownAnswer(app: SettingsApp): TemplateResult | typeof nothing {
  const { counterexamples } = app;
  const { answer } = counterexamples;
  const [verdict, explanation] = answer;
  if (!verdict) return nothing;
  const goBack = oncePerDoubleClick(() => counterexamples.goBack());
  const back = button("Back to your run", "Return to the run from which you asked", goBack);
  return html`<div class="shown-answer" tabindex="-1" ${ref((box) => focusOnce(box, answer))}>
    <p class="outcome violated">${icon("broken")}<span>${verdict}</span></p>
    ${app.store.state.reading ? nothing : back}
    ${explanation ? html`<p class="quiet">${explanation}</p>` : nothing}
  </div>`;
}

const focusedAnswers = new WeakSet<string[]>();

/** The button that asked the question is gone, so the keyboard continues from the answer. */
function focusOnce(box: Element | undefined, answer: string[]): void {
  // An answer also returns when a change is undone, and must then leave the focus where it is.
  if (!box || focusedAnswers.has(answer)) return;
  focusedAnswers.add(answer);
  queueMicrotask(() => (box as HTMLElement).focus({ preventScroll: true }));
}
