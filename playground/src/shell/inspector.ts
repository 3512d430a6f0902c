// The inspector shows the state of the nodes, and the current event, its message and its node,
// with the actions on them.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Deed, KIND_NAMES, Kind, NO_NODE, Note } from "../engine/core.gen";
import { type Narrator, number, time } from "../model/narration";
import { condition, eventForAction, messageEvents } from "../model/navigation";
import { staysOut } from "../model/reasons";
import type { Trace } from "../model/trace";
import { accountOf } from "../model/trace-account";
import { reportedValues } from "../panels/ballots";
import { eventsOfValue, focusSection, follow } from "../panels/causes";
import { questionLine } from "../panels/explore";
import { faults, isolationItems, linkItems } from "../panels/faults";
import { failures, successes } from "../panels/properties";
import { searches } from "../panels/search-figures";
import { asksAboutSettings, type SettingsApp } from "../panels/settings-form";
import { nodeStates } from "../panels/state-tables";
import { oncePerDoubleClick } from "../ui/double-click";
import { actOnMessage } from "./moves";
import { requestVerb } from "./run-forms";

export function inspector(app: SettingsApp): TemplateResult {
  const narrator = app.run.narrator;
  return html`${failures(app)}${searches(app)}${focusSection(app)}
    ${
      narrator
        ? html`${selected(app, narrator)}${nodeStates(app)}${currentEvent(app, narrator)}`
        : nothing
    }
    ${checks(app)}`;
}

/** The results that need no attention, and the search from the current moment. */
function checks(app: SettingsApp): TemplateResult | typeof nothing {
  const { verdict, source, describe, running, searching } = app.run.state;
  if (!describe || (source !== "text" && !verdict)) return nothing;
  // Otherwise the button beside the form asks this question.
  const question = asksAboutSettings(app)
    ? questionLine(app, "Search from this moment")
    : nothing;
  // The sections above are still filling up while the events arrive, and would push this one down.
  return html`<section class=${running && !searching ? "early" : ""}>
    <details class="checks">
      <summary>Checks</summary>
      ${source === "text" ? html`${successes(app)}${question}` : nothing} ${hashes(app)}
    </details>
  </section>`;
}

/** The hashes of the run. Equal runs have equal hashes, in a tab, a terminal or at the edge. */
function hashes(app: App): TemplateResult | typeof nothing {
  const { verdict, source } = app.run.state;
  if (!verdict) return nothing;
  return html`<p class="quiet">Identical runs have identical hashes, on any machine.</p>
    <dl>
      <dt>trace</dt>
      <dd><code id="trace-hash">${verdict.trace_hash}</code></dd>
      ${
        source === "text"
          ? html`<dt>state</dt>
              <dd><code>${verdict.state_hash}</code></dd>`
          : nothing
      }
    </dl>`;
}

function selected(app: App, narrator: Narrator): TemplateResult | typeof nothing {
  const { selection } = app.run.state;
  if (!selection) return nothing;
  return selection.is === "node"
    ? node(app, narrator, selection.node, true)
    : message(app, narrator, selection.message, true);
}

/**
 * The current event: its fields, then its message and its node. The sentence that describes it is
 * above the diagram, and is not repeated here.
 */
function currentEvent(app: App, narrator: Narrator): TemplateResult | typeof nothing {
  const { trace, position, selection } = app.run.state;
  const i = position - 1;
  if (i < 0 || narrator.isHiddenEnd(i)) return nothing;
  const m = trace.message(i);
  const n = nodeAt(trace, i);
  const same = selection?.is === "message" && selection.message === m;
  return html`<section>
      <h2>Event ${position}<small>${KIND_NAMES[trace.kind(i)]}</small></h2>
      ${fields(app, narrator, i)}
    </section>
    ${m && !same ? message(app, narrator, m, false) : nothing}
    ${n !== NO_NODE && selection?.is !== "node" ? node(app, narrator, n, false) : nothing}`;
}

/**
 * Returns the node of event i. For an annotation without a node, it returns the node of the
 * preceding event.
 */
function nodeAt(trace: Trace, i: number): number {
  while (i > 0 && trace.node(i) === NO_NODE) i--;
  return trace.node(i);
}

function fields(app: App, narrator: Narrator, i: number): TemplateResult {
  const { trace, describe } = app.run.state;
  const note = narrator.withholds(i) ? "" : trace.note(i);
  // A line of an account stores a timeline or a replay in the place of an accepted value.
  const isOfAccount = accountOf(trace).some(({ event }) => event === i);
  // The value of a violation is its explanation, which the sentence already gives.
  const isViolation = trace.kind(i) === Kind.Violation || note === Note.Violates;
  const reported = isOfAccount || isViolation ? [] : reportedValues(trace, describe!, i);
  const acceptedRows = reported.map((text, k): [string, unknown] => [
    reported.length > 1 ? `accepted in slot ${trace.slot(i) + k}` : "accepted value",
    value(app, text),
  ]);
  const rows: [string, unknown][] = [
    ["ballot", number(trace.ballot(i))],
    ["accepted ballot", number(trace.vBallot(i))],
    ["slot", reported.length > 1 ? "" : number(trace.slot(i))],
    ["value", isViolation ? "" : value(app, trace.value(i))],
    ...acceptedRows,
    ["state", narrator.state(i)],
    ["note", narrator.sentence(i).includes(note) ? "" : note],
    ["caused by", cause(app, trace.cause(i))],
    ["scenario line", trace.line(i) ? String(trace.line(i)) : ""],
  ];
  return html`<dl>
    ${rows.map(([name, value]) =>
      value === ""
        ? nothing
        : html`<dt>${name}</dt>
            <dd>${value}</dd>`,
    )}
  </dl>`;
}

/** Renders a value, with a button that highlights it throughout the run. */
function value(app: App, shownText: string): TemplateResult | string {
  if (!shownText || eventsOfValue(app.run.state.trace, shownText).size < 2) return shownText;
  return html`${shownText}
    <button class="jump" @click=${() => follow(app, shownText)}>Follow this value</button>`;
}

function cause(app: App, event: number): TemplateResult | string {
  return event < 0 ? "" : jump(app, event, `event ${event + 1}`);
}

function jump(app: App, event: number, text: string): TemplateResult {
  return html`<button class="jump" @click=${() => app.go(event + 1)}>${text}</button>`;
}

function message(app: App, narrator: Narrator, m: number, chosen: boolean): TemplateResult {
  const { trace } = app.run.state;
  const { sent, ends, ended } = messageEvents(trace, m);
  if (sent < 0) return html``;
  return html`<section class=${chosen ? "chosen" : ""}>
    <h2>Message ${m}${close(app, chosen)}</h2>
    <p>
      <code>${narrator.label(sent)}</code> ${narrator.node(trace.from(sent))} →
      ${narrator.node(trace.to(sent))}
    </p>
    <dl>
      <dt>sent</dt>
      <dd>${jump(app, sent, `event ${sent + 1}, ${time(trace.at(sent))}`)}</dd>
      ${ends.map(
        (end) =>
          html`<dt>${trace.kind(end) === Kind.Lose ? "lost" : "delivered"}</dt>
            <dd>${jump(app, end, `event ${end + 1}, ${time(trace.at(end))}`)}</dd>`,
      )}
      ${
        ended < 0
          ? html`<dt>status</dt>
              <dd>in flight</dd>`
          : nothing
      }
    </dl>
    ${app.run.state.source === "text" ? messageActions(app, sent, ended, m) : nothing}
  </section>`;
}

function messageActions(app: App, sent: number, ended: number, m: number): TemplateResult {
  const { position } = app.run.state;
  const when = eventForAction(sent, ended, position);
  const act = (deed: Deed) => actOnMessage(app, deed, m);
  return html`${
    when === position - 1
      ? nothing
      : html`<p class="quiet">These actions take effect after event ${when + 1}.</p>`
  }
    <div class="actions">
      ${action("Drop", "Drop this message", () => act(Deed.Lose))}
      ${action("Duplicate", "Send a second copy of this message", () => act(Deed.Duplicate))}
      ${action("Hold", "Hold this message until it is released", () => act(Deed.Hold))}
      ${action("Deliver now", "Deliver this message immediately", () => act(Deed.Deliver))}
      ${linkItems(app, sent, when).map(([text, click]) => action(text, "", click))}
    </div>`;
}

function node(app: App, narrator: Narrator, n: number, chosen: boolean): TemplateResult {
  const { trace, position, describe } = app.run.state;
  const how = condition(trace, position, n);
  const roles = describe!.nodes[n]?.roles.join(", ") ?? "";
  const about = [roles, how === "up" ? "" : how].filter(Boolean).join(" · ");
  return html`<section class=${chosen ? "chosen" : ""}>
    <h2 class="named">
      ${narrator.title(n)}<small> ${about}</small>${hideButton(app, n)}${close(app, chosen)}
    </h2>
    ${app.run.state.source === "text" ? nodeActions(app, n, how) : nothing}
  </section>`;
}

function hideButton(app: App, n: number): TemplateResult | typeof nothing {
  const isHidden = app.run.state.hidden.includes(n);
  if (!isHidden && app.run.visible.length < 2) return nothing;
  return html`<button
    class="jump"
    title="Hiding a node affects only the diagram and the tables, not the run"
    @click=${() => app.run.toggleHidden(n)}
  >
    ${isHidden ? "Show" : "Hide"}
  </button>`;
}

function nodeActions(app: App, n: number, how: string): TemplateResult {
  const { position, describe } = app.run.state;
  const act = (deed: Deed) => void app.session.act(deed, position - 1, n);
  const takesPart = !staysOut(app.run.narrator!, n, position);
  return html`<div class="actions">
      ${
        how === "down"
          ? action("Restart", "Restart this node from its disk", () => act(Deed.Restart))
          : html`${action("Crash", "Stop this node; only its disk survives", () => act(Deed.Crash))}
            ${
              how === "paused"
                ? action("Resume", "Let this node continue", () => act(Deed.Resume))
                : action("Pause", "This node receives nothing until it is resumed", () =>
                    act(Deed.Pause),
                  )
            }
            ${
              describe!.nodes[n]!.leads && takesPart
                ? action("Lead", "Make this node try to become the leader", () => act(Deed.Lead))
                : nothing
            }`
      }
    </div>
    ${takesPart ? command(app, n) : nothing}
    <details class="more">
      <summary>Network, disk and clock faults</summary>
      <div class="actions">
        ${isolationItems(app, n).map(([text, click]) => action(text, "", click))}
        ${
          how === "down"
            ? nothing
            : action("Wipe", "Crash this node and erase its disk", () => act(Deed.Wipe))
        }
        ${faults.map(([text, title, deed]) => action(text, title, () => act(deed)))}
      </div>
    </details>`;
}

/** The form that makes a client send a command, or a proposer propose a value. */
function command(app: App, n: number): TemplateResult | typeof nothing {
  const { describe, position } = app.run.state;
  const { name } = describe!.nodes[n]!;
  const verb = requestVerb(describe!, n);
  if (!verb) return nothing;
  const send = (e: SubmitEvent): void => {
    e.preventDefault();
    const field = (e.currentTarget as HTMLFormElement).elements[0] as HTMLInputElement;
    const what = field.value.trim();
    const write = () => app.session.write(`${name} ${verb} ${what}`, Math.max(0, position - 1));
    if (what) oncePerDoubleClick(write)();
  };
  return html`<form class="command" @submit=${send}>
    <input
      aria-label="${verb === "sends" ? "Command" : "Value"} that ${name} ${verb}"
      placeholder=${verb === "sends" ? "Command, such as m9" : "Value, such as blue"}
      autocomplete="off"
      autocapitalize="off"
      spellcheck="false"
    />
    <button class="act">${verb === "sends" ? "Send" : "Propose"}</button>
  </form>`;
}

function action(text: string, title: string, click: () => void): TemplateResult {
  return html`<button class="act" title=${title || nothing} @click=${click}>${text}</button>`;
}

function close(app: App, chosen: boolean): TemplateResult | typeof nothing {
  if (!chosen) return nothing;
  return html`<button class="jump right" @click=${() => app.run.set({ selection: undefined })}>
    Close
  </button>`;
}
