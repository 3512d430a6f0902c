// The card that ends a step. It shows the evidence, and offers to share the run or to go on.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Finding, Frame } from "../engine/frame";
import { oncePerDoubleClick } from "../ui/double-click";
import { visitorOf } from "./actions";
import { causeOfFailure } from "./cause";
import type { Controller } from "./controller";
import { guaranteeList } from "./guarantees";
import { evidenceTable } from "./log-table";
import { restoredIn } from "./safeguards";
import { openShare } from "./share";
import { steps } from "./steps";

export function ending(play: Controller, frame: Frame): TemplateResult | undefined {
  const { conflict, result, step } = play;
  if (!result) return undefined;
  const reason = causeOfFailure(play);
  const lesson = html`<p class="lesson-learned">
    ${step.lesson} <b>${remark(play, frame)}</b>
  </p>`;
  // A failure that needed no missing safeguard has nothing to do with the step's lesson.
  return html`<div class="ending ${conflict ? "failed" : ""}" tabindex="-1">
    <p class="says" role="alert" .textContent=${headline(play)}></p>
    ${facts(conflict ?? play.survival)} ${reason ? html`<p class="explanation">${reason}</p>` : nothing}
    ${evidenceTable(frame, play.replayed ? play.brokenSlot : 0)} ${guaranteeList(frame)}
    ${conflict && !play.exploit ? nothing : lesson} ${offers(play)}
  </div>`;
}

function headline({ conflict, result, run, shared, survival }: Controller): string {
  if (conflict && restoredIn(run.script)) return `The safeguard cannot help. ${result}`;
  if (conflict) return shared ? result : `You broke it. ${result}`;
  // After a further action, the result may contradict the picture.
  const since = survival?.facts.at(-1)?.at ?? Infinity;
  const hasMovedOn = run.script.actions.some(({ at }) => since < at && at < run.at);
  return hasMovedOn ? `Earlier: ${result}` : result;
}

const secondsBetween = (from: { at: number }, to: { at: number }) =>
  `${(Math.round((to.at - from.at) / 100) / 10).toFixed(1)} s`;

function facts(finding: Finding | undefined): TemplateResult {
  return html`<div class="facts">
    ${finding?.facts.map(
      (fact, i, all) => html`<p class=${i && finding.staleServer ? "wrong" : nothing}>
        <small>${i ? `${secondsBetween(all[0]!, fact)} later` : "First"}</small>
        <b translate="no">${fact.headline}</b> <span>${fact.text}</span>
      </p>`,
    )}
  </div>`;
}

/** Returns the sentence that follows the lesson of a step in which nothing has failed. */
function remark({ conflict, replayed, step, won }: Controller, frame: Frame): string {
  if (conflict) return "";
  if (replayed) {
    const { status = "client", waiting } = visitorOf(frame) ?? {};
    if (status === "client") return "";
    return waiting ? "Your request is still waiting." : `Your last result: ${status}.`;
  }
  if (step.survives === "crash") return "This is slow motion: a message takes half a second.";
  const [before, after] = won.resultOf(steps[0]!)?.facts ?? [];
  if (step.survives === "silence" && before && after)
    return `In step 1, where the leader crashed, it took ${secondsBetween(before, after)}.`;
  const retry = frame.nodes.flatMap((node) => node.log.slice(-4)).find((cell) => cell.repeats);
  return retry
    ? `Slot ${retry.slot} is a retry of slot ${retry.repeats}, so it has no effect.`
    : "";
}

function offers(play: Controller): TemplateResult {
  const { missing } = play;
  const next = steps[steps.indexOf(play.step) + 1];
  const button = (label: string, kind: string, act: () => unknown) =>
    html`<button class="button ${kind}" .textContent=${label}
      @click=${oncePerDoubleClick(act)}></button>`;
  const replay = missing
    ? button("Replay with the safeguard", "replay", () => play.replayWith(missing))
    : nothing;
  if (play.shared)
    return html`<div class="offers">
      ${button("Watch it happen", "filled", () => play.watch())}
      ${button("Start from step 1", "", () => play.start(steps[0]!))} ${replay}
    </div>`;
  const share = (event: Event) => openShare(play, event.currentTarget as HTMLElement);
  // A failure that does not win the step has stopped the run.
  const isLost = play.conflict && !play.exploit;
  const emphasis = isLost ? "" : "filled";
  const onward = next
    ? html`<button class="button ${emphasis}" title=${next.title}
        @click=${oncePerDoubleClick(() => play.start(next))}>Next</button>`
    : button("Finish", emphasis, () => play.openDialog("finale"));
  return html`<div class="offers">
    ${isLost ? button("Try again", "filled", () => play.start(play.step)) : nothing} ${replay}
    <button class="button" aria-haspopup="menu" @click=${share}>Share</button>
    ${onward}
  </div>`;
}
