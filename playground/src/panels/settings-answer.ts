// The answer to "Can this go wrong?" for the form's settings. It replaces the diagram, and always
// says which settings and bounds it is about, because a link may open it without any context.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Exploration } from "../engine/abi";
import { describedFailure, fatalEnd, quorumFlaw, quorumsOverlap } from "../model/failure";
import { knownMistake, type Mistake } from "../model/mistakes";
import type { Sizes } from "../model/settings";
import { textOf } from "../state/catalog";
import { icon } from "../ui/icons";
import { button, controls, explorations, formatCount } from "./search-results";
import { changedRules, type SettingsApp } from "./settings-form";

/** Returns the answer, or undefined if the scenario is not the form's search. */
export function settingsAnswer(app: SettingsApp): TemplateResult | undefined {
  const { current } = app.experiment;
  const { pending, parsed, errors } = app.run.state;
  if (!current?.isSearch || !parsed?.ok || errors.length) return undefined;
  // Until the next run arrives, the search results still belong to the previous settings.
  const x = pending ? undefined : explorations(app)[0];
  const crash = parsed.canonical.includes(" crashes ");
  const onlyProperty = parsed.canonical.includes("expect safe ");
  return html`<section class="board answer">
    <div role="status" aria-busy=${!x?.over}>${outcome(app, x)}</div>
    <dl>
      <dt>Settings</dt>
      <dd>${quorums(current.settings.sizes!)} ${changedRules(current.settings).join(" ")}</dd>
      <dt>Searched</dt>
      <dd>
        Two proposers, two ballots and two values. Messages may be late, lost or duplicated.
        ${crash ? "One node may crash and restart." : nothing}
        ${onlyProperty ? "It checks only that no later ballot replaces a chosen value." : nothing}
      </dd>
      <dt>Left out</dt>
      <dd>
        More ballots, ${crash ? "more crashes" : "crashes"}, timeouts, disk faults, separate
        learners, and whether a value is ever chosen.
      </dd>
    </dl>
  </section>`;
}

function quorums(sizes: Sizes): string {
  const { acceptors, promises, votes } = sizes;
  const count = acceptors === 1 ? "1 acceptor" : `${acceptors} acceptors`;
  // Quorums that need not overlap are explained in the outcome, as the cause of the failure.
  const overlap = quorumsOverlap(sizes) ? " The two quorums always share an acceptor." : "";
  return `Of ${count}, ${promises} must promise and ${votes} must accept.${overlap}`;
}

const thirdBallot = html`<p>
  To allow a third ballot as well, change <code>1..2</code> to
  <code>1..3</code> in the workbench's Scenario tab.
</p>`;

function outcome(app: SettingsApp, x: Exploration | undefined): TemplateResult {
  const states = `${formatCount(x?.states ?? 0)} states`;
  if (!x?.over)
    return html`<p class="outcome">${icon("later")}<span>Trying every order of events…</span></p>
      <p>${states} so far.</p>
      <div class="actions">${x ? controls(app, x, true) : nothing}</div>`;
  const share = button("Share this answer", "Copy a link that repeats this search", app.copyLink);
  if (x.violation) return failure(app, x, share);
  const mistake = knownMistake(app.experiment.current!.settings.options);
  // An unfinished search leaves safety open, which matters more than getting stuck.
  if (mistake && (x.complete || !mistake.stalls)) return libraryFailure(app, mistake, share);
  if (x.complete)
    return html`<p class="outcome holds">
        ${icon("holds")}<span>No, it is safe within these bounds.</span>
      </p>
      <p>
        Safe means that once a value is chosen, no other value is ever chosen. The search tried
        every order of events, and found no violation in ${states}.
      </p>
      ${changedRules(app.experiment.current!.settings).length ? thirdBallot : nothing}
      <div class="actions">${share}</div>`;
  const why = x.stopped ? "you stopped the search" : "the search grew too large";
  return html`<p class="outcome idle">${icon("unknown")}<span>Unknown: ${why}.</span></p>
    <p>It found no violation in the first ${states}.</p>
    <div class="actions">${controls(app, x, false)}</div>`;
}

function watchButton(watch: () => unknown): TemplateResult {
  return button("Watch it go wrong", "Play that run; the Back button returns here", watch);
}

function failure(app: SettingsApp, x: Exploration, share: TemplateResult): TemplateResult {
  const { experiment } = app;
  const { meanings } = app.store.state;
  if (!meanings[x.violation]) void app.session.loadMeanings();
  const { settings } = experiment.current!;
  const flaw = quorumFlaw(settings.sizes!);
  const watch = async (): Promise<void> => {
    const worst = await experiment.worstFailure(x);
    if (!worst) return;
    const end = fatalEnd(worst.violation, meanings[worst.violation]);
    const explanation = [...changedRules(settings), flaw, end].filter(Boolean).join(" ");
    play(app, describedFailure(worst.counterexample, explanation));
  };
  return html`<p class="outcome violated">${icon("broken")}<span>Yes, it can go wrong.</span></p>
    <p>${flaw} The search found a run that fails.
      ${fatalEnd(x.violation, meanings[x.violation])}</p>
    <div class="actions">${watchButton(watch)}${share}</div>
    ${experiment.prolongs ? html`<p>Looking for a run that chooses two values…</p>` : nothing}`;
}

/** The answer for a mistake that the search has not exposed. */
function libraryFailure(
  app: SettingsApp,
  { text, id, case: chosen, needs, stalls }: Mistake & { text: string },
  share: TemplateResult,
): TemplateResult {
  const entry = app.store.state.library.find((e) => e.id === id);
  const watch = async (): Promise<void> => {
    const scenario = entry && (await textOf(app.store, entry).catch(() => undefined));
    if (scenario) play(app, scenario, chosen);
    else app.session.toast("This scenario could not be loaded. Check your connection.");
  };
  const verdict = stalls ? "This rule can get Paxos stuck." : "This rule is a known mistake.";
  return html`<p class="outcome violated">${icon("broken")}<span>${verdict}</span></p>
    <p>
      The search below found no violation, but <code>${text}</code>
      ${stalls ? "can keep a value from being chosen" : "goes wrong"}${needs && ` with ${needs}`}.
      Scenario ${id} shows how, with its own nodes and settings.
    </p>
    <div class="actions">${watchButton(watch)}${share}</div>`;
}

function play(app: SettingsApp, scenario: string, chosen = 0): void {
  app.openText(scenario, { at: -1, case: chosen });
  app.store.set({ picture: "cluster" }); // only this picture shows the chosen values side by side
  app.experiment.awaitsFailure = true;
}
