// The form that changes the scenario's settings, with "Can this go wrong?" beside it. Its options
// and their values come from the core's table.

import { html, nothing, type TemplateResult } from "lit-html";
import { live } from "lit-html/directives/live.js";
import { repeat } from "lit-html/directives/repeat.js";
import type { ProtocolOption } from "../engine/abi";
import { statementOf } from "../engine/statements";
import {
  MAIN_RULES,
  mainRules,
  RULE_CHANGES,
  type RuleChange,
  unlistedChanges,
} from "../model/rule-changes";
import { optionOwner, type Settings, type Sizes } from "../model/settings";
import { canStep, canStepProposers } from "../state/experiment";
import type { SettingsSearch } from "../state/settings-search";
import { askAboutSettings } from "./counterexample";
import { type ExploreApp, questionLine } from "./explore";
import { placePopover } from "./nodes";
import { capital } from "./search-results";

/** The app, with the form of settings. */
export interface SettingsApp extends ExploreApp {
  settingsSearch: SettingsSearch;
}

const SIZES: [keyof Sizes, label: string, meaning: string][] = [
  ["acceptors", "Acceptors", "How many nodes vote"],
  ["promises", "Promise quorum", "Phase 1: how many promises a proposer needs"],
  ["votes", "Accept quorum", "Phase 2: how many acceptors must accept a value to choose it"],
];

export function settingsForm(app: SettingsApp): TemplateResult | typeof nothing {
  const { source, parsed, describe } = app.run.state;
  const { current, waiting } = app.experiment;
  if (source !== "text" || !current || !(parsed?.ok || describe)) return questionLine(app);
  const { settings, isSearch } = current;
  return html`<fieldset
      class="setup"
      aria-label="Settings"
      aria-busy=${waiting > 0}
      title=${parsed?.ok ? nothing : "Fix the errors in the scenario first"}
      ?disabled=${!parsed?.ok}
    >
      ${settings.sizes ? sizeSteppers(app, settings.sizes) : nothing}
      ${rulesButton(app, settings)}
    </fieldset>
    ${isSearch ? nothing : asksAboutSettings(app) ? searchButton(app) : questionLine(app)}`;
}

/**
 * Whether "Can this go wrong?" searches the settings from the start, instead of the run from its
 * current moment. A scenario that goes wrong is already the answer, whatever that search finds.
 */
export function asksAboutSettings(app: SettingsApp): boolean {
  const { source, verdict } = app.run.state;
  const goesWrong =
    verdict?.checks.some((c) => c.status === "breaks" && c.event >= 0) ||
    verdict?.explorations.some((x) => x.violation);
  return source === "text" && app.experiment.current?.settings.sizes !== undefined && !goesWrong;
}

function searchButton(app: SettingsApp): TemplateResult {
  return html`<button
    class="act ask"
    ?disabled=${!app.run.state.parsed?.ok}
    title="Try every order of events with these settings"
    @click=${() => askAboutSettings(app)}
  >
    Can this go wrong?
  </button>`;
}

export function sizeSteppers({ experiment }: SettingsApp, sizes: Sizes): TemplateResult[] {
  return SIZES.map(([size, label, meaning]) =>
    stepper({
      label,
      meaning,
      value: sizes[size],
      allows: (by) => canStep(sizes, size, by),
      step: (by) => experiment.step(size, by),
    }),
  );
}

export function proposerStepper({ experiment }: SettingsApp): TemplateResult | typeof nothing {
  const value = experiment.proposers;
  if (!value) return nothing;
  return stepper({
    label: "Proposers",
    meaning: "How many nodes can start a ballot",
    value,
    allows: (by) => canStepProposers(value, by),
    step: (by) => experiment.stepProposers(by),
  });
}

interface Stepper {
  label: string;
  meaning: string;
  value: number;
  allows(by: 1 | -1): boolean;
  step(by: 1 | -1): void;
}

function stepper({ label, meaning, value, allows, step }: Stepper): TemplateResult {
  // A disabled button would lose the keyboard's focus when it reaches its limit.
  const button = (by: 1 | -1, name: string, sign: string) =>
    html`<button
      aria-label="${label}: ${name}"
      aria-disabled=${!allows(by)}
      @click=${() => step(by)}
    >
      ${sign}
    </button>`;
  return html`<span class="stepper" title=${meaning}>
    <span>${label}</span>
    <span>
      ${button(-1, "one fewer", "−")}<output aria-label=${label}>${value}</output
      >${button(1, "one more", "+")}
    </span>
  </span>`;
}

/** The options that can be chosen from a list. The steppers set the quorums of Paxos. */
function listedOptions(app: SettingsApp, protocol: string): ProtocolOption[] {
  return (app.experiment.table[optionOwner(protocol)] ?? [])
    .map((o) => ({ ...o, values: o.values.filter((v) => !/[A-Z]/.test(v)) })) // as in TIME
    .filter((o) => o.values.length > 1);
}

function rulesButton(app: SettingsApp, settings: Settings): TemplateResult | typeof nothing {
  const rules = mainRules(settings.protocol);
  if (!rules.length && !listedOptions(app, settings.protocol).length && !variantsOf(app).length)
    return nothing;
  const removed = rules.filter(([name, value]) => settings.options[name] === value).length;
  const state = app.run.state.control >= 0 ? " (variant)" : removed ? ` (${removed} off)` : "";
  const toggle = (e: ToggleEvent): void => {
    placePopover(e);
    app.experiment.showsRules = e.newState === "open";
    app.store.changed();
  };
  return html`<button class="act" popovertarget="rule-menu" title="Change the protocol's rules">
      Rules${state}
    </button>
    <div id="rule-menu" popover role="group" aria-label="Rules" @beforetoggle=${toggle}>
      ${app.experiment.showsRules ? ruleMenu(app, settings) : nothing}
    </div>`;
}

/** The Workbench's menu, which offers every option under the name that a scenario uses. */
function ruleMenu(app: SettingsApp, settings: Settings): TemplateResult {
  const boxes = mainRuleBoxes(app, settings);
  const lists = listedOptions(app, settings.protocol).map((o) => optionList(app, settings, o));
  return html`${boxes}${variantList(app)}
  ${boxes.length ? html`<details><summary>All options</summary>${lists}</details>` : lists}`;
}

/** The rules in plain words, for the page to read. */
export function ruleList(app: SettingsApp, settings: Settings): TemplateResult {
  const { options } = settings;
  const box = (change: RuleChange) => html`<label class="check"
    ><input
      type="checkbox"
      .checked=${whenIdle(app, change.isMade(options))}
      @change=${(e: Event) => app.experiment.toggle(change, (e.target as HTMLInputElement).checked)}
    />${change.text}</label
  >`;
  // A main rule that is off has its own checkbox, and is not counted or listed again.
  const others = Object.fromEntries(
    Object.entries(options).filter(
      ([name, value]) =>
        !MAIN_RULES.some(([main, removed]) => main === name && removed === value),
    ),
  );
  const made = RULE_CHANGES.flatMap(([, all]) => all).filter((c) => c.isMade(others)).length;
  return html`${mainRuleBoxes(app, settings)}
    <details class="more-changes">
      <summary>More changes to the rules${made ? ` (${made} made)` : ""}</summary>
      <p class="quiet">You can combine these. Some are safe, and some fail only together.</p>
      ${RULE_CHANGES.map(
        ([topic, changes]) =>
          html`<fieldset><legend>${topic}</legend>${changes.map(box)}</fieldset>`,
      )}
    </details>
    ${repeat(unlistedChanges(others), (change) => change.text, box)}`;
}

function mainRuleBoxes(app: SettingsApp, settings: Settings): unknown[] {
  const options = listedOptions(app, settings.protocol);
  return mainRules(settings.protocol).map(([name, value, rule]) => {
    const option = options.find((o) => o.name === name);
    return option ? ruleBox(app, settings, option, value, rule) : nothing;
  });
}

/** A checkbox for a rule. It shows a dash if the option neither keeps nor removes the rule. */
function ruleBox(
  app: SettingsApp,
  { options }: Settings,
  { name, values: [kept = ""] }: ProtocolOption,
  removed: string,
  rule: string,
): TemplateResult {
  const value = options[name] ?? kept;
  return html`<label class="check"
    ><input
      type="checkbox"
      .checked=${whenIdle(app, value === kept)}
      .indeterminate=${whenIdle(app, value !== kept && value !== removed)}
      @change=${(e: Event) => {
        const { checked } = e.target as HTMLInputElement;
        app.experiment.set(name, checked ? kept : removed, checked);
      }}
    />${rule}</label
  >`;
}

/** Sets a control's property, but leaves the user's choice on screen until it has been applied. */
function whenIdle(app: SettingsApp, value: unknown): unknown {
  return app.experiment.waiting ? value : live(value);
}

function optionList(app: SettingsApp, settings: Settings, o: ProtocolOption): TemplateResult {
  const value = settings.options[o.name] ?? o.values[0]!;
  const choose = (e: Event): void => {
    const chosen = (e.target as HTMLSelectElement).value;
    app.experiment.set(o.name, chosen, chosen === o.values[0]);
  };
  // The table cites scenarios in parentheses.
  const meaning = capital(o.doc.replace(/ \([A-Z]-\d[^)]*\)/g, ""));
  return html`<label class="option"
    ><span>${meaning}</span
    ><select name=${o.name} translate="no" @change=${choose}>
      ${[...new Set([...o.values, value])].map(
        (v) => html`<option value=${v} .selected=${whenIdle(app, v === value)}>${v}</option>`,
      )}
    </select></label
  >`;
}

/** Returns the scenario's `control` lines, which repeat its steps under another protocol. */
function variantsOf(app: SettingsApp): string[] {
  const { parsed, case: chosen } = app.run.state;
  const controls = parsed?.cases?.[chosen]?.controls ?? [];
  return controls.map((line) => statementOf(line).args.join(" "));
}

function variantList(app: SettingsApp): TemplateResult | typeof nothing {
  const variants = variantsOf(app);
  if (!variants.length) return nothing;
  return html`<div role="radiogroup" aria-labelledby="variants">
    <h2 id="variants">Run the same steps with</h2>
    ${["the original protocol", ...variants].map(
      (variant, i) =>
        html`<label class="check"
          ><input
            type="radio"
            name="variant"
            .checked=${live(app.run.state.control === i - 1)}
            @change=${() => void app.session.choose({ control: i - 1 })}
          />${variant}</label
        >`,
    )}
  </div>`;
}
