// The answer to "Can this go wrong?" for the form's settings. It always says which settings it is
// about, because a link may open it without any context.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Exploration } from "../engine/abi";
import { statesOf } from "../engine/verdict";
import { fatalEnd, quorumFlaw, quorumsOverlap } from "../model/failure";
import type { KnownMistake } from "../model/mistakes";
import { changedRules } from "../model/rule-changes";
import { type Settings, searchedProposers, searchScope } from "../model/settings";
import type { Inquiry } from "../state/settings-search";
import { icon } from "../ui/icons";
import {
  askBesideRun,
  CAN_GO_WRONG,
  describeMistake,
  mistakeOfSettings,
  mistakeToReport,
  openFound,
  openMistake,
} from "./counterexample";
import { withCodeSpans } from "./placeholder";
import {
  button,
  capital,
  controls,
  explorations,
  formatCount,
  retryButton,
} from "./search-results";
import type { SettingsApp } from "./settings-form";

/** Returns the answer that replaces the diagram, if the scenario is the form's search. */
export function settingsAnswer(app: SettingsApp): TemplateResult | undefined {
  const { current } = app.experiment;
  const { pending, parsed, errors } = app.run.state;
  if (!current?.isSearch || !parsed?.ok || errors.length) return undefined;
  // Until the next run arrives, the search results still belong to the previous settings.
  const x = pending ? undefined : explorations(app)[0];
  const actions = x ? controls(app, x, !x.over) : nothing;
  const answer = x?.over ? outcome(app, x, app.copyLink, actions) : progress(app, x, actions);
  return html`<section class="board answer">
    <div role="status" aria-busy=${!x?.over}>${answer}</div>
    ${scope(app, x)}
  </section>`;
}

/** Returns the answer that the page to read shows beside the visitor's run. */
export function answerBesideRun(app: SettingsApp, inquiry: Inquiry): TemplateResult {
  const isRunning = inquiry.result === undefined && !inquiry.stopped;
  const result = typeof inquiry.result === "string" ? undefined : inquiry.result;
  return html`<section class="answer">
    <div role="status" aria-busy=${isRunning}>${stateOf(app, inquiry)}</div>
    ${scope(app, result)}
  </section>`;
}

function stateOf(app: SettingsApp, inquiry: Inquiry): TemplateResult {
  const { scenario, stopped, result } = inquiry;
  const search = app.settingsSearch;
  const retry = retryButton(() => askBesideRun(app));
  if (stopped) return html`${mistakeOffer(app)}${unknown(inquiry.progress, true, retry)}`;
  if (result === undefined)
    return progress(
      app,
      inquiry.progress,
      button("Stop", "End the search", () => search.stop()),
    );
  if (typeof result === "string") return html`<p class="bad">The search failed: ${result}.</p>`;
  const copyLink = () => app.copySearchLink(scenario);
  return outcome(app, result, copyLink, result.stopped ? retry : nothing);
}

function scope(app: SettingsApp, x: Exploration | undefined): TemplateResult {
  const isYes = x?.over && (x.violation || isRunBroken(app));
  // One failing run settles the question, whatever the search has left out.
  if (isYes) return html`<p class="settings"><b>Settings:</b> ${describeSettings(app)}</p>`;
  return bounds(app, x);
}

function isRunBroken(app: SettingsApp): boolean {
  return app.run.state.verdict?.checks.some((check) => check.status === "breaks") ?? false;
}

export function describeSettings(app: SettingsApp): string {
  const { settings } = app.experiment.current!;
  return [nodes(settings), ...changedRules(settings)].join(" ");
}

function bounds(app: SettingsApp, x: Exploration | undefined): TemplateResult {
  const { settings } = app.experiment.current!;
  const { crash, property: onlyProperty } = searchScope(settings);
  // The core chooses the faults of the disks, so only the search itself can name them.
  const disks = x?.diskBounds ?? [];
  return html`<dl>
      <dt>Settings</dt>
      <dd>${describeSettings(app)}</dd>
      <dt>Searched</dt>
      <dd>
        ${ballots(searchedProposers(settings.proposers))} Messages may be late, lost or duplicated.
        ${crash ? "One node may crash and restart." : nothing}
        ${disks.map((bound) => `${capital(bound.join(" "))}. `)}
        ${onlyProperty ? "It checks only that no later ballot replaces a chosen value." : nothing}
      </dd>
      <dt>Left out</dt>
      <dd>
        More ballots, ${crash ? "more crashes" : "crashes"}, timeouts,
        suspected failures, other disk faults, separate learners, and whether a value is ever chosen.
      </dd>
    </dl>`;
}

function ballots(proposers: number): string {
  if (proposers === 1) return "One proposer, two ballots and two values.";
  if (proposers === 2) return "Two proposers, two ballots and two values.";
  return "Three proposers, two ballots and two values, so at most two proposers compete.";
}

function nodes({ proposers, options, sizes }: Settings): string {
  const { acceptors, promises, votes } = sizes!;
  const counted = (n: number, role: string): string => `${n} ${role}${n === 1 ? "" : "s"}`;
  const cluster =
    `There ${proposers === 1 ? "is" : "are"} ${counted(proposers, "proposer")}. ` +
    `Of ${counted(acceptors, "acceptor")},`;
  // Without phase 1, nobody asks for promises, so their quorum means nothing.
  if (options.phase1 === "skip") return `${cluster} ${votes} must accept.`;
  // Quorums that need not overlap are explained in the outcome, as the cause of the failure.
  const overlap = quorumsOverlap(sizes!) ? " The two quorums always share an acceptor." : "";
  return `${cluster} ${promises} must promise and ${votes} must accept.${overlap}`;
}

const thirdBallot = html`<p>
  To allow a third ballot as well, change <code>1..2</code> to
  <code>1..3</code> in the workbench's Scenario tab.
</p>`;

function progress(
  app: SettingsApp,
  x: Exploration | undefined,
  actions: unknown,
): TemplateResult {
  const activity = x?.confirmation
    ? "A quick search found nothing. Running the full search…"
    : "Trying every order of events…";
  const states = formatCount(x ? statesOf(x) : 0);
  const isLarge = app.experiment.current!.settings.sizes!.acceptors > 3;
  return html`${mistakeOffer(app)}
    <p class="outcome">${icon("later")}<span>${activity}</span></p>
    <p>${states} states so far. ${isLarge ? "Each further acceptor makes this much slower." : ""}</p>
    <div class="actions">${actions}</div>`;
}

/** Offers the library's run of a known mistake, because the search can take long to find its own. */
function mistakeOffer(app: SettingsApp): TemplateResult | typeof nothing {
  const mistake = mistakeOfSettings(app);
  return mistake ? libraryFailure(app, mistake, undefined, nothing) : nothing;
}

function unknown(x: Exploration | undefined, stopped: boolean, actions: unknown): TemplateResult {
  const states = formatCount(x ? statesOf(x) : 0);
  if (x?.complete && x.unknown)
    return html`<p class="outcome idle">${icon("unknown")}<span>Unknown for these settings.</span></p>
      <p>The search found no violation in ${states} states, but ${withCodeSpans(x.unknown)}.</p>`;
  if (x?.confirmation)
    return html`<p class="outcome idle">
        ${icon("unknown")}<span>Unknown: a quick search found nothing.</span>
      </p>
      <p>
        It leaves out runs that could matter with these settings. The full search is much slower,
        and ${stopped ? "was stopped" : "grew too large"} after ${states} states.
      </p>
      <div class="actions">${actions}</div>`;
  const why = stopped ? "you stopped the search" : "the search grew too large";
  return html`<p class="outcome idle">${icon("unknown")}<span>Unknown: ${why}.</span></p>
    <p>It found no violation in the first ${states} states.</p>
    <div class="actions">${actions}</div>`;
}

/** `retry` holds the buttons for a search that has not finished. */
function outcome(
  app: SettingsApp,
  x: Exploration,
  copyLink: () => void,
  retry: unknown,
): TemplateResult {
  const states = `${formatCount(statesOf(x))} states`;
  const { settings, isSearch } = app.experiment.current!;
  const share = button("Share this answer", "Copy a link that repeats this search", copyLink);
  if (x.violation) return failure(app, x, share);
  const mistake = mistakeToReport(app, x);
  if (mistake) return libraryFailure(app, mistake, x, html`${retry}${share}`);
  // A run by hand can go beyond the bounds of the search.
  if (isRunBroken(app))
    return html`<p class="outcome violated">
        ${icon("broken")}<span>Yes, this run goes wrong.</span>
      </p>
      <p>The search found no violation in ${states}, but the run goes beyond what it tried.</p>`;
  if (x.safe)
    return html`<p class="outcome holds">
        ${icon("holds")}<span>No, it is safe within these bounds.</span>
      </p>
      <p>
        Safe means that once a value is chosen, no other value is ever chosen. The search tried
        every order of events, and found no violation in ${states}.
      </p>
      ${isSearch && changedRules(settings).length ? thirdBallot : nothing}
      <div class="actions">${share}</div>`;
  return unknown(x, x.stopped, retry);
}

function watchButton(watch: () => unknown): TemplateResult {
  return button("Watch it go wrong", "Play that run; the Back button returns here", watch);
}

function failure(app: SettingsApp, x: Exploration, share: TemplateResult): TemplateResult {
  if (app.counterexamples.prolongs)
    return html`<p class="outcome">
      ${icon("later")}<span>Looking for a run with two chosen values…</span></p>`;

  const { meanings } = app.store.state;
  if (!meanings[x.violation]) void app.session.loadMeanings();
  const flaw = quorumFlaw(app.experiment.current!.settings.sizes!);
  const watch = () => openFound(app, x, { start: "play" });
  // The explanation grows once the meanings have loaded, and must not move the buttons.
  return html`<p class="outcome violated">${icon("broken")}<span>${CAN_GO_WRONG}</span></p>
    <div class="actions">${watchButton(watch)}${share}</div>
    <p>${flaw} The search found a run that fails.
      ${fatalEnd(x.violation, meanings[x.violation])}</p>`;
}

/** The answer for a mistake that the search `x` has not exposed, or not yet. */
function libraryFailure(
  app: SettingsApp,
  mistake: KnownMistake,
  x: Exploration | undefined,
  actions: unknown,
): TemplateResult {
  const [verdict, explanation] = describeMistake(app, mistake, x);
  const watch = () => openMistake(app, mistake, { start: "play" });
  return html`<p class="outcome violated">${icon("broken")}<span>${verdict}</span></p>
    <p>${explanation}</p>
    <div class="actions">${watchButton(watch)}${actions}</div>`;
}
